#!/bin/sh
# Installs or updates a fleet's daily snapshot under systemd, and takes one now. Run it as root, from the folder that
# "holdfast deploy" wrote, on a machine that has no node and no spare. job.env may have variables for S3 or a proxy.
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
. ./revision.env
. ./install-revision.sh
user=holdfast-snapshot units=/etc/systemd/system link=/opt/holdfast-snapshot/$fleet
etc=/etc/holdfast-snapshot/$fleet unit=holdfast-snapshot@$fleet record=/etc/holdfast-snapshot/$fleet
. ./install-check.sh
. ./install-release.sh

# All fleets of this machine share the units, so another fleet's folder may have installed them.
is_shared_unit() { [ -f "$1" ] && grep -qs "$(checksum "$1")" /etc/holdfast-snapshot/*/revision.checksums; }

for option; do take_option "$option"; done
require_system
lock_releases || refuse 'another installation is running'
if [ -n "$only_checks" ]; then
  check_release
  check_units "$unit.timer"
  for file in etc/* job.env; do [ ! -f "$file" ] || check_file "$file" "$etc/${file##*/}"; done
  for kind in service timer; do
    file=$units/holdfast-snapshot@.$kind
    is_shared_unit $file || check_file holdfast-snapshot.$kind $file
  done
  ! has_failed "$unit.service" || echo "the last run of $unit.service has failed"
  exit
fi
! is_older || refuse "$older"
for file in etc/* job.env; do [ ! -f "$file" ] || require_unedited "$etc/${file##*/}" "$file"; done
for kind in service timer; do
  file=$units/holdfast-snapshot@.$kind
  is_shared_unit $file || require_unedited $file holdfast-snapshot.$kind
done
if [ -n "$folder" ] && [ -f /etc/holdfast/node.json ]; then
  echo "warning: this host runs a node. Unless $folder is on another machine, one accident can take both." >&2
fi

prepare_release
install -d /etc/sysusers.d /etc/holdfast-snapshot /usr/local/bin "$units/$unit.service.d"
echo "u $user - \"Holdfast snapshot job\"" >/etc/sysusers.d/$user.conf
systemd-sysusers /etc/sysusers.d/$user.conf

install -d -m 0750 -g $user "$etc"
begin_revision
link_release
[ -e /usr/local/bin/holdfast ] || ln -sfn "$link/bin/holdfast" /usr/local/bin/holdfast

for file in etc/*; do put "$file" "$etc/${file##*/}" -m 0640 -g $user; done
[ ! -f job.env ] || put job.env "$etc/job.env" -m 0600
for kind in service timer; do put holdfast-snapshot.$kind "$units/holdfast-snapshot@.$kind"; done
if [ -n "$folder" ]; then
  install -d -m 0700 "$folder"
  chown -R $user: "$folder"
  # Without its disk the job fails, and does not write to the one below.
  printf '[Unit]\nRequiresMountsFor=%s\n[Service]\nReadWritePaths=%s\n' "$folder" "$folder"
fi >"$units/$unit.service.d/folder.conf"

systemctl daemon-reload
systemctl enable --quiet --now "$unit.timer"
finish_revision job.env
# A plain start would wait out the pause after an earlier failure. Later systemd also waits for all retries.
systemctl stop --quiet "$unit.service"
remove_unused_releases
cursor=$(journalctl --lines=1 --show-cursor | sed -n 's/^-- cursor: //p')
systemctl start --no-block "$unit.service"
property() { systemctl show --value --property="$1" "$unit.service"; }
while [ -n "$(property Job)" ] && [ "$(property SubState)" != auto-restart ]; do sleep 1; done
journalctl --sync
log=$(journalctl --quiet --output=cat --identifier=holdfast-snapshot ${cursor:+"--cursor=$cursor"})
echo "$log"
case $log in
  *'would not restore every key'* | *'It lacks records'*) refuse 'the timer is installed, but there is no whole snapshot yet' ;;
  *'Stored and verified'*'the report did not reach'*) refuse 'the timer is installed, but nobody would be alerted: correct "alerts" in the deployment file' ;;
  *'Stored and verified'*) echo "$unit.timer takes a snapshot every day." ;;
  *) refuse "the timer is installed, but there is no snapshot yet: see journalctl -u $unit" ;;
esac
