# What the installers for systemd and for Compose share. Each reads install.env first, and defines is_ready.
. ./revision.env
. ./install-revision.sh
. ./install-check.sh

unlock='' overwrite_shares='' wait_seconds=300
for option; do
  case $option in
    --unlock) unlock=yes ;;
    --overwrite-shares) overwrite_shares=yes allow_older=yes ;;
    --wait=*) wait_seconds=${option#*=} ;;
    *) take_option "$option" ;;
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

# Certificates are not generated with the folder, so they have a record of their own, with the newest last.
is_new_certificate() { [ "$(tail -n 1 "$record/tls.history")" != "$(checksum tls.pem)" ]; }
has_older_certificate() {
  [ -z "$allow_older" ] && [ -f tls.pem ] && grep -qs "$(checksum tls.pem)" "$record/tls.history" && is_new_certificate
}
record_certificate() {
  [ ! -f tls.pem ] || { cat "$record/tls.history" 2>/dev/null || true; checksum tls.pem; } | uniq | write_record tls.history
}

# Installers before release 0.9 did not record the token. $1 is how often the installed one had been replaced.
record_earlier_token() {
  [ -f "$record/revision.attempted" ] || [ "$1" != "$replaced" ] || echo "$token_name" | write_record token
}

# Waits until the node is ready, and then ends the script. It returns if only custodians or other nodes are missing,
# unless the file $1 says that the node was ready before: so a loop over the hosts stops no second node.
# That file outlasts a failure, and the next run waits too.
wait_until_ready() {
  end=$(($(date +%s) + wait_seconds)) checks_in_quarantine=0
  while :; do
    why=$(is_ready 2>&1) && break || code=$?
    case $code in
      10) [ -f "$1" ] || [ -n "$unlock" ] || return 0 ;;
      11) [ -f "$1" ] || { echo "The node is installed, and waits for the other nodes. It says: $why"; exit; } ;;
    esac
    # A successor is in quarantine until it has heard the other nodes, which takes a moment.
    case $code in 12 | 13) checks_in_quarantine=$((checks_in_quarantine + 1)) ;; *) checks_in_quarantine=0 ;; esac
    if [ $checks_in_quarantine -ge 10 ]; then
      [ $code = 13 ] || still_waits "in quarantine. $quarantine_remedy"
      still_waits 'in quarantine, and too few other nodes vote to resynchronise it. In a restore, install the other hosts and go on. Otherwise run "holdfast doctor" beside the deployment file.'
    fi
    [ "$(date +%s)" -lt $end ] || still_waits "not ready after $wait_seconds seconds. Leave the other hosts alone, and run this again to wait longer."
    sleep 1
  done
  rm -f "$1"
  echo 'The node is installed, and ready.'
  exit
}
still_waits() { echo "error: the node is installed, but $1 It says: $why" >&2; exit 6; }
