#!/bin/sh
# Installs or updates one node under systemd. Run it as root, from the folder that "holdfast deploy" wrote for this host.
# It restarts only the process that must read a change. If that is the core, custodians must come, unless the host stores its PIN.
# It waits until the node is ready, or lacks only its custodians or other nodes. Otherwise it exits with 6.
#   --unlock              asks for the custodians' cards
#   --wait=SECONDS        how long to wait at most (default: 300)
#   --overwrite-shares    installs a folder from before a change of custody
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
. ./install-common.sh
etc=/etc/holdfast state=/var/lib/holdfast units=/etc/systemd/system link=/opt/holdfast/current
launcher=/usr/local/lib/holdfast-launch record=$etc
. ./install-release.sh
run_node() { $link/node_modules/node-linux-*/bin/node "$@"; }
is_ready() { run_node ready.mjs $etc/node.json; }
destination() {
  case $1 in
    etc/*) echo "$etc/${1#etc/}" ;;
    launcher/*) echo "$launcher/${1#launcher/}" ;;
    *) echo "$units/${1#units/}" ;;
  esac
}
# The URL of a webhook is a secret, which only the two services may read.
if grep -q '"eventsUrl"' etc/node.json; then config_mode=640; else config_mode=644; fi

require_system
lock_releases || refuse 'another installation is running'
if [ -n "$only_checks" ]; then
  check_release holdfast-core holdfast-server
  check_units holdfast-core holdfast-server
  [ "$acme" = no ] || check_units holdfast-certificate.timer
  [ "$store_pin" = never ] || check_units holdfast-pin.socket
  for file in etc/* $(find units launcher -type f); do check_file "$file" "$(destination "$file")"; done
  check_file manifest.note $link/manifest.note
  check_file needrestart.conf /etc/needrestart/conf.d/holdfast.conf
  check_file holdfast.sysusers.conf /etc/sysusers.d/holdfast.conf
  [ "$(stat -c %a:%G $etc/node.json 2>/dev/null)" = $config_mode:holdfast-socket ] || echo "$etc/node.json has another mode or group"
  for file in $etc/tls.pem $launcher/node /usr/local/bin/holdfast; do [ -s $file ] || echo "$file is missing"; done
  for mark in restart restart-server certify; do [ ! -f $etc/$mark ] || echo "an interrupted installation has left $etc/$mark"; done
  exit
fi
# If this folder was copied over an earlier one, it still has that one's files.
if [ "$acme" = yes ]; then rm -f tls.pem; else rm -f etc/acme* etc/certificate-is-due.sh units/holdfast-certificate*; fi
[ "$store_pin" != never ] || rm -f etc/pin-store.sh units/holdfast-pin*
[ -f tls.pem ] || [ -f etc/acme.env ] || refuse "$PWD/tls.pem is missing: have tls.csr certified, and put the chain there"
[ ! -f etc/acme.env ] || [ -x /usr/bin/lego ] || refuse 'tls.acme needs the package lego'
module=units/holdfast-core.service.d/module.conf
sed -n 's/^SupplementaryGroups=\(.*[^0-9].*\)/\1/p' $module | while read -r group; do
  case $group in holdfast*) ;; *) getent group "$group" >/dev/null || refuse "the group $group is missing: install the HSM's client first" ;; esac
done
before=$replaced
if [ -f $etc/installed ]; then
  [ "$(sed -n 1p $etc/installed)" = "$node" ] || refuse "this host runs $(sed -n 1p $etc/installed), not $node"
  before=$(sed -n 2p $etc/installed)
  [ "$before" -le "$replaced" ] || refuse 'this folder is older than the last replacement of the token'
  [ ! -s $etc/stage ] || [ "$(cat $etc/stage)" -le "$stage" ] || refuse 'this folder is from before a fleet was added or retired'
elif [ -f $etc/node.json ]; then
  refuse "$etc/node.json was not installed by this script: move it away if it may be replaced"
fi
! has_newer_shares $etc || refuse "$newer_shares"
{ ! is_older && ! has_older_certificate; } || refuse "$older"
for file in etc/* $(find units -type f); do require_unedited "$(destination "$file")" "$file"; done
require_unedited /etc/sysusers.d/holdfast.conf holdfast.sysusers.conf
require_unedited /etc/needrestart/conf.d/holdfast.conf needrestart.conf
for file in $etc/acme* $etc/certificate-is-due.sh $etc/pin-store.sh; do require_unedited "$file" "etc/${file##*/}"; done
for file in $units/holdfast-certificate*.* $units/holdfast-pin*.*; do require_unedited "$file" "units/${file##*/}"; done

if [ "$store_pin" = tpm ]; then
  why=$(echo 'write tpm trial' | sh etc/pin-store.sh /run/holdfast-trial.cred 2>&1) ||
    refuse "systemd cannot use a TPM on this host: install tpm2-tools, or choose \"storePin: disk\" for this site. It says: $why"
  rm /run/holdfast-trial.cred
fi

prepare_release
install -d $etc /etc/sysusers.d /usr/local/bin
[ ! -f $etc/installed ] || record_earlier_token "$before"
begin_revision
! is_ready >/dev/null 2>&1 || touch $etc/was-ready
printf '%s\n' "$node" "$before" | write_record installed
echo "$stage" | write_record stage
put holdfast.sysusers.conf /etc/sysusers.d/holdfast.conf
systemd-sysusers /etc/sysusers.d/holdfast.conf
put needrestart.conf /etc/needrestart/conf.d/holdfast.conf

install_note manifest.note
# The link may have been turned by hand, with or without a restart. So ask the processes what they run.
for unit in holdfast-core holdfast-server; do
  running=$(release_of_unit $unit)
  [ "${running:-$(linked_release)}" = "$target" ] || touch $etc/restart
done
# The launcher has a Node.js of its own, outside the release that it checks. The host's own stays as it is.
for file in $(find launcher -type f); do cmp -s "$file" "$(destination "$file")" || put "$file" "$(destination "$file")"; done
for file in "$target"/node_modules/node-linux-*/bin/node; do cmp -s "$file" $launcher/node || put "$file" $launcher/node -m 0755; done
ln -sfn $link/bin/holdfast /usr/local/bin/holdfast
link_release

# The spare starts with an empty store, and gets everything from the other nodes.
if [ "$before" != "$replaced" ]; then
  systemctl stop holdfast-server holdfast-core
  for old in $state/core $state-server; do [ ! -d $old ] || mv $old "$old.replaced-$before"; done
  rm -f $etc/tls.pem $etc/was-ready $state-pin/pin.cred
  printf '%s\n' "$node" "$replaced" | write_record installed
fi

# Prints a node.json without the keys that only the server reads.
core_settings() {
  run_node -p '
    const settings = JSON.parse(fs.readFileSync(process.argv[1]));
    for (const key of process.argv[2].split(" ")) delete settings[key];
    JSON.stringify({ ...settings, public: settings.public.tlsKeyFile })' "$1" "$server_keys" 2>/dev/null || echo "unreadable: $1"
}

for file in etc/* $(find units -type f); do
  to=$(destination "$file")
  cmp -s "$file" "$to" && continue
  # A certificate is for one request, and from one authority.
  case $file in etc/tls.csr | etc/acme*) [ ! -s $etc/tls.pem ] || touch $etc/certify ;; esac
  echo "$file" | grep -Eq "$reread_files" || case $file in
    units/holdfast-server.*) touch $etc/restart-server ;;
    etc/node.json) if [ "$(core_settings "$file")" = "$(core_settings "$to")" ]; then touch $etc/restart-server; else touch $etc/restart; fi ;;
    *) touch $etc/restart ;;
  esac
  case $file in etc/node.json) put "$file" "$to" -m $config_mode -g holdfast-socket ;; *) put "$file" "$to" ;; esac
done
# Also if its content has not changed.
chgrp holdfast-socket $etc/node.json
chmod $config_mode $etc/node.json
if [ ! -f etc/acme.env ] && [ -f $etc/acme.env ]; then
  # The timer would replace the folder's certificate. acme.env goes last, so that a run that is cut short does this again.
  [ ! -f $units/holdfast-certificate.timer ] || systemctl disable --now holdfast-certificate.timer
  systemctl stop 'holdfast-certificate*.service'
  put tls.pem $etc/tls.pem
  rm -f $units/holdfast-certificate.timer $units/holdfast-certificate*.service $etc/certificate-is-due.sh $etc/acme.env
fi
[ -f etc/acme-certificates.pem ] || rm -f $etc/acme-certificates.pem
# The certificate may have been renewed on this host, so the folder's is installed only once. Without a record, the newer one wins.
brings_certificate() { if [ -f $record/tls.history ]; then is_new_certificate; else [ tls.pem -nt $etc/tls.pem ]; fi; }
if [ -f tls.pem ] && { [ ! -s $etc/tls.pem ] || brings_certificate; }; then put tls.pem $etc/tls.pem; fi
record_certificate

install -d -m 0700 -o holdfast $state
install -d -m 0700 -o holdfast-server $state-server
if [ -d softhsm ]; then
  install -d $state/tokens
  # Never over a token that is there: that would roll its counters back.
  for token in softhsm/tokens/*; do
    [ -e "$state/tokens/${token##*/}" ] || { rm -rf $state/token.new; cp -r "$token" $state/token.new; mv $state/token.new "$state/tokens/${token##*/}"; }
  done
  echo "directories.tokendir = $state/tokens" >$state/softhsm2.conf
fi
for token in new-token/*; do
  [ -d "$token" ] || continue
  install -d $state/token-files
  [ -e "$state/token-files/${token##*/}" ] || { rm -rf $state/token.new; cp -r "$token" $state/token.new; sync -f $state; mv $state/token.new "$state/token-files/${token##*/}"; }
done
# Also after a ceremony has written there as another user.
for tokens in $state/tokens $state/token-files; do
  [ ! -d $tokens ] || find $tokens -ignore_readdir_race ! -user holdfast -exec chown -h holdfast: {} +
done
sync -f $state
echo "$token_name" | write_record token

if [ "$store_pin" = never ] && [ -f $units/holdfast-pin.socket ]; then
  systemctl disable --now holdfast-pin.socket
  rm -rf $state-pin $etc/pin-store.sh $units/holdfast-pin@.service $units/holdfast-pin.socket
  echo 'warning: the stored PIN is deleted, but copies of this disk stay valid. "holdfast deploy custody ROLE" changes the PIN.' >&2
fi

systemctl daemon-reload
[ "$store_pin" = never ] || systemctl enable --now holdfast-pin.socket
if [ -f etc/acme.env ]; then
  { [ -s $etc/tls.pem ] && [ ! -f $etc/certify ]; } || systemctl start holdfast-certificate || refuse 'no certificate yet: see journalctl -u holdfast-certificate'
  systemctl enable holdfast-certificate.timer
  # It may be running with the schedule of an earlier release.
  systemctl restart holdfast-certificate.timer
fi
if [ -f $etc/restart ]; then
  # Custodians may take hours.
  [ -n "$unlock" ] || [ -f $state-pin/pin.cred ] || rm -f $etc/was-ready
  systemctl try-restart holdfast-core holdfast-server
elif [ -f $etc/restart-server ]; then
  systemctl try-restart holdfast-server
fi
systemctl enable --now holdfast-core holdfast-server
rm -f $etc/restart $etc/restart-server $etc/certify
finish_revision
remove_unused_releases
[ -z "$unlock" ] || /usr/local/bin/holdfast custodian give --all
wait_until_ready $etc/was-ready
echo "${node%% *} is installed, and waits for its custodians: holdfast custodian give"
