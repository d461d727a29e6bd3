#!/bin/sh
# Installs or updates the machine that publishes the fleet's keys, and renews their cosignatures and evidence every day.
# Run it as root, from the folder that "holdfast deploy" wrote. It keeps the state of earlier publications.
#   --publish    also publishes what has changed: custodians type their cards for "publishing"
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
user=holdfast-publisher
. ./install-program.sh

record=$home publish=''
for option; do
  case $option in --publish) publish=yes ;; *) take_option "$option" ;; esac
done
if [ -n "$only_checks" ]; then
  check_release
  check_units holdfast-refresh.timer
  for file in $(find etc -type f ! -name module.env ! -name groups); do check_file "$file" "$home/$file"; done
  for file in holdfast-refresh.*; do check_file "$file" "/etc/systemd/system/$file"; done
  check_file holdfast-publish /usr/local/bin/holdfast-publish
  # The service fails until the first publication.
  ! has_failed holdfast-refresh.service || journalctl --quiet --output=cat --lines=5 --identifier=holdfast | grep -q 'nothing was published yet' ||
    echo 'the last run of holdfast-refresh.service has failed'
  exit
fi
[ ! -d /var/lib/holdfast-log ] || refuse 'this machine keeps the log. Whoever took it over would have the keys of both sides: choose another'
[ -f etc/credentials/holdfast-operator ] || refuse "the countersigning token's PIN is missing: put operator/machine.key back, and run \"holdfast deploy generate\""
# The installed tokens are replaced below, and may be the last copy.
[ -z "$tokens" ] || [ -d "$tokens" ] || refuse "$tokens is missing: put the tokens for publishing back into the deployment's folder, and run \"holdfast deploy generate\""
[ ! -d "$tokens" ] || [ -s etc/module.env ] || command -v softhsm2-util >/dev/null || refuse 'the tokens need the package softhsm2'
[ ! -f /etc/holdfast/node.json ] || echo 'warning: this host runs a node, so one intruder gets both.' >&2
! is_older || refuse "$older"
# The whole folder is replaced below.
find "$home/etc" -path "$home/etc/tokens" -prune -o -type f ! -name softhsm2.conf ! -name revision -print 2>/dev/null |
  while read -r file; do require_unedited "$file" "${file#"$home"/}"; done
for file in module.env groups; do require_unedited "$home/$file" "etc/$file"; done
for file in holdfast-refresh.*; do require_unedited "/etc/systemd/system/$file" "$file"; done
require_unedited /usr/local/bin/holdfast-publish holdfast-publish

prepare_release
install_program
install -d -m 0700 -o $user "$home/state"
install -d -m 0755 -o $user "$evidence"
put holdfast-publish /usr/local/bin/holdfast-publish -m 0755

# These tokens count nothing, so the folder's copy replaces them. No copy with an earlier PIN stays behind.
rm -rf "$home/etc.new" "$home/etc.old"
install -d -m 0700 "$home/etc.new"
cp -r etc/. "$home/etc.new"
echo "$revision" >"$home/etc.new/revision"
[ ! -d "$tokens" ] || cp -r "$tokens" "$home/etc.new/tokens"
[ ! -d "$tokens" ] || echo "directories.tokendir = $home/etc/tokens" >"$home/etc.new/softhsm2.conf"
# Root reads these two, so they stay out of the user's reach.
mv "$home/etc.new/module.env" "$home/etc.new/groups" "$home"
chmod -R go= "$home/etc.new"
chown -R $user: "$home/etc.new"
sync -f "$home"
systemctl stop --quiet holdfast-refresh.service 2>/dev/null || true
[ ! -d "$home/etc" ] || mv "$home/etc" "$home/etc.old"
mv "$home/etc.new" "$home/etc"
rm -rf "$home/etc.old"

# If publishing fails, the cosignatures of the last entry must still be renewed.
published=0
[ -z "$publish" ] || /usr/local/bin/holdfast-publish || published=$?
sh install-timer.sh
finish_revision
remove_unused_releases
exit $published
