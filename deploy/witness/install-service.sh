#!/bin/sh
# Runs a witness under systemd, as the owner of its folder, and waits until it answers. With acme.env beside this script,
# a timer also gets and renews its certificate. Run it as root, and again after each "holdfast witness join".
set -eu
umask 022
cd "$(dirname "$0")"
. ./service.env
refuse() { echo "error: $*" >&2; exit 1; }
units=/etc/systemd/system etc=/etc/holdfast-witness unit=holdfast-witness renewal=holdfast-witness-certificate

# Prints the lines of the unit that depend on this machine, for the user $1.
settings() {
  printf '%s\n' "User=$1" "WorkingDirectory=$folder" "ExecStart=$command witness start --config $config" "ReadWritePaths=$folder"
  echo "InaccessiblePaths=-$folder/witness-root.pin"
}
if [ "${1:-}" = --print-settings ]; then settings "$2"; exit; fi

[ "$(id -u)" = 0 ] || refuse 'run this as root'
owner=$(stat -c %U "$folder")
[ "$owner" != root ] || refuse "$folder belongs to root, and the witness would run as root: give it to another user"
[ ! -f $units/$unit.service ] || grep -qxF "WorkingDirectory=$folder" $units/$unit.service ||
  refuse "this machine runs another witness: see $units/$unit.service"
[ ! -f acme.env ] || [ -x /usr/bin/lego ] || refuse 'renewal by ACME needs the package lego'
[ -f acme.env ] || [ -s "$certificate" ] || refuse "$certificate is missing: have tls.csr certified, and save the chain there"

{ cat $unit.service; settings "$owner"; } >$units/$unit.service

if [ -f acme.env ]; then
  install -d $etc /etc/sysusers.d
  echo 'u holdfast-witness-acme - "Holdfast witness, ACME"' >/etc/sysusers.d/$unit.conf
  systemd-sysusers /etc/sysusers.d/$unit.conf
  # A certificate is for one request, and from one authority.
  for file in tls.csr acme.env; do cmp -s $file $etc/$file || touch $etc/certify; done
  install -m 0644 tls.csr acme* certificate-is-due.sh $etc
  install -m 0644 $renewal* $units
  systemctl daemon-reload
  { [ -s $etc/tls.pem ] && [ ! -f $etc/certify ]; } || systemctl start $renewal || refuse "no certificate yet: see journalctl -u $renewal"
  rm -f $etc/certify
  ln -sfnT $etc/tls.pem "$certificate"
  systemctl enable --quiet --now $renewal.timer
elif [ -f $units/$renewal.timer ]; then
  systemctl disable --quiet --now $renewal.timer
fi

systemctl daemon-reload
systemctl enable --quiet $unit
systemctl restart $unit
run=$(systemctl show --value --property=InvocationID $unit)
for _ in $(seq 120); do
  log=$(journalctl --quiet --output=cat "_SYSTEMD_INVOCATION_ID=$run")
  case $log in
    *': everyone '*) echo 'The witness runs, and starts again after a reboot.'; exit ;;
    *'waiting for custodians'*) echo 'The witness waits for its custodians, as it will after each reboot.'; exit ;;
  esac
  systemctl is-active --quiet $unit || break
  sleep 1
done
journalctl --sync
journalctl --quiet --output=cat "_SYSTEMD_INVOCATION_ID=$run" >&2
refuse "the service is installed, but the witness does not run: see journalctl -u $unit"
