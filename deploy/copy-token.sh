#!/bin/sh
# Copies the files of this folder's token into the core's volume, if its HSM keeps keys as files.
# The arguments are a command that starts sh in the core's container, and passes standard input to it:
#
#   sh copy-token.sh kubectl -n holdfast exec -i holdfast-0 -c core -- sh
set -eu
folder=$(dirname "$0")
[ $# != 0 ] || { echo 'error: name a command that starts sh in the core, such as: kubectl -n holdfast exec -i holdfast-0 -c core -- sh' >&2; exit 2; }
parts=$(cd "$folder" && find . -maxdepth 1 \( -name softhsm -o -name new-token \))
[ -n "$parts" ] || exit 0

# tar may fail halfway, and sh cannot see that in a pipe.
archive=$(mktemp)
trap 'rm "$archive"' EXIT
# shellcheck disable=SC2086
(cd "$folder" && tar -c $parts etc/*.shares.json) >"$archive"
"$@" -ec '
  cd /var/lib/holdfast
  new=$(mktemp -d incoming.XXXXXX)
  trap "rm -r $new" EXIT
  tar -x -C "$new"
  # These come last in the archive, so they also show that it is whole.
  for file in "$new"/etc/*.shares.json; do
    cmp -s "$file" "/etc/holdfast/${file##*/}" || { echo "error: this container lacks the ${file##*/} of this folder: is it another node?" >&2; exit 1; }
  done
  sync -f .
  # Never over a token that is there: that would roll its counters back.
  adopt() {
    mkdir -p "$2"
    for token in "$1"/*; do [ -e "$2/${token##*/}" ] || mv -T "$token" "$2/${token##*/}"; done
  }
  [ ! -d "$new/new-token" ] || adopt "$new/new-token" token-files
  if [ -d "$new/softhsm" ]; then
    adopt "$new/softhsm/tokens" tokens
    echo "directories.tokendir = $PWD/tokens" >"$new/softhsm2.conf"
    mv "$new/softhsm2.conf" .
  fi' <"$archive"
