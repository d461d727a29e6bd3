# shellcheck shell=bash
# Scripts source this before they do anything else. With --help it prints the script's first comment, and ends the script.
for argument; do
  case $argument in
    -h | --help)
      sed -n '1d; /^#/!q; s/^# \{0,1\}//p' "$0"
      exit 0
      ;;
  esac
done
