#!/bin/sh
# Installs or updates the log that an operator runs itself. Run it as root, from the folder that "holdfast deploy" wrote,
# on a host that has neither a node nor the publisher. It never replaces a log that has entries.
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
user=holdfast-log
. ./install-program.sh

record=$home/etc unit=/etc/systemd/system/holdfast-witness.service
# service/install.sh appends five lines to the generated unit.
is_generated_unit() {
  { head -n -5 $unit | cmp -s - service/holdfast-witness.service || head -n -5 $unit | is_recorded /dev/stdin; } &&
    [ "$(tail -n 5 $unit | checksum /dev/stdin)" = "$(sh service/install.sh --print-settings $user | checksum /dev/stdin)" ]
}

for option; do take_option "$option"; done
if [ -n "$only_checks" ]; then
  check_release holdfast-witness
  check_units holdfast-witness
  [ "$acme" = no ] || check_units holdfast-witness-certificate.timer
  for file in $(find etc -type f); do check_file "$file" "$home/$file"; done
  { [ -f $unit ] && is_generated_unit; } || echo "$unit is missing, or differs from the generated file"
  exit
fi
[ ! -d /var/lib/holdfast-publisher ] || refuse 'this machine is the publisher. Whoever took it over would have the keys of both sides: choose another'
[ ! -f /etc/holdfast/node.json ] || refuse 'this host runs a node: give the log a host of its own'
command -v softhsm2-util >/dev/null || refuse 'the log needs the package softhsm2'
# If this folder was copied over an earlier one, it still has that one's files.
if [ "$acme" = yes ]; then rm -f etc/tls.pem; else rm -f service/acme.env; fi
! is_older || refuse "$older"
for file in $(cd etc && find . -type f -printf '%P\n'); do require_unedited "$home/etc/$file" "etc/$file"; done
[ ! -f $unit ] || is_generated_unit || require_unedited $unit
prepare_release

# Prints the member $2 of the newest tree in the state $1.
tree() { sed -n "s/^{.*\"$2\":\"*\([^\",}]*\).*/\1/p" "$1/data/log/decided.json"; }
# Whether the folder has a rebuilt log with entries that this host lacks.
brings_entries() {
  ours=$(tree first-state size) theirs=$(tree "$home/state" size)
  [ "$ours" -gt "$theirs" ] || { [ "$ours" = "$theirs" ] && [ "$(tree first-state root)" != "$(tree "$home/state" root)" ]; }
}
require_empty_log() {
  [ "$(tree "$home/state" size)" = 0 ] ||
    refuse "this folder has a rebuilt log, but this host has signed other entries. Keep a copy of $home/state, and find out why"
}
if [ -d "$home/state" ] && brings_entries; then
  require_empty_log
  systemctl stop holdfast-witness
  # It may have signed an entry until it stopped.
  require_empty_log
  mv "$home/state" "$(mktemp -d "$home/empty-log.XXXXXX")"
fi

install_program
# Never over a state that is there: the log would forget what it has signed.
if [ ! -d "$home/state" ]; then
  rm -rf "$home/state.new"
  cp -r first-state "$home/state.new"
  chmod -R go= "$home/state.new"
  chown -R $user: "$home/state.new"
  sync -f "$home"
  mv "$home/state.new" "$home/state"
fi
for file in $(cd etc && find . -type f); do
  install -D -m 0400 -o $user "etc/$file" "$home/etc/$file.new"
  mv -T "$home/etc/$file.new" "$home/etc/$file"
done
sh service/install.sh
finish_revision
remove_unused_releases
