# What the installers for systemd and for Compose share. Each reads install.env first, and defines is_ready.
refuse() { echo "error: $*" >&2; exit 1; }

unlock='' overwrite_shares='' wait_seconds=300
for option; do
  case $option in
    --unlock) unlock=yes ;;
    --overwrite-shares) overwrite_shares=yes ;;
    --wait=*) wait_seconds=${option#*=} ;;
    *) refuse "unknown option $option: the first lines of install.sh list the options" ;;
  esac
done
case $wait_seconds in '' | *[!0-9]* | 0?*) refuse '--wait takes a number of seconds, as in --wait=600' ;; esac

# Whether the folder $1 has shares of this token from a ceremony that this folder does not know. They may be the only
# copy of those that today's cards open.
has_newer_shares() {
  [ -z "$overwrite_shares" ] && [ -f "$1/$shares" ] || return 1
  case " $known_shares " in *" $(sha256sum <"$1/$shares" | cut -d' ' -f1) "*) return 1 ;; esac
}
newer_shares="this folder is from before a change of custody, and today's cards would no longer open the node. Generate it from the newest copy of the deployment's folder, or pass --overwrite-shares"

# If the file $1 says that the node was ready, waits until it is again. So a loop over the hosts stops no second node.
# The file outlasts a failure, and the next run waits too.
wait_until_ready() {
  [ -f "$1" ] || return 0
  end=$(($(date +%s) + wait_seconds))
  until why=$(is_ready 2>&1); do
    if [ "$(date +%s)" -ge $end ]; then
      echo "error: the node is installed, but not ready again after $wait_seconds seconds. Leave the other hosts alone, and run this again to wait longer. It says: $why" >&2
      exit 6
    fi
    sleep 1
  done
  rm "$1"
  echo 'The node is installed, and ready.'
  exit
}
