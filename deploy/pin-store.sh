#!/bin/sh
# Keeps the encrypted PIN of a node as a systemd credential, in the file $1. It runs as root, for one line from the core:
#   read                    is answered with "ok TEXT"
#   write tpm|disk TEXT     is answered with "ok "
# The core's unit does not load the credential itself: if it did not open, the core could not even ask for custodians.
set -eu
umask 077
file=$1
read -r command protection text

decrypt() { systemd-creds decrypt --name=holdfast-pin "$1" -; }

# No firmware measures into PCR 16, so its updates call no custodian. systemd 252 cannot open a credential without any PCR.
encrypt() {
  printf %s "$text" | systemd-creds encrypt --name=holdfast-pin --with-key="$1" --tpm2-pcrs=16 - "$file.new" &&
    [ "$(decrypt "$file.new")" = "$text" ]
}

case "$command $protection" in
  'read ')
    [ ! -f "$file" ] || text=$(decrypt "$file")
    printf 'ok %s\n' "$text"
    exit
    ;;
  'write tpm') encrypt host+tpm2 ;;
  # With the TPM too, if there is one.
  'write disk') encrypt auto || encrypt host ;;
  *) exit 2 ;;
esac
sync "$file.new"
mv "$file.new" "$file"
sync "$(dirname "$file")"
echo 'ok '
