#!/bin/sh
# Installs or updates the log that an operator runs itself. Run it as root, from the folder that "holdfast deploy" wrote,
# on a host that has neither a node nor the publisher. It never replaces the token or the entries that are there.
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
user=holdfast-log
. ./install-program.sh

[ $# = 0 ] || refuse 'this script has no options'
[ ! -d /var/lib/holdfast-publisher ] || refuse 'this machine is the publisher. Whoever took it over would have the keys of both sides: choose another'
[ ! -f /etc/holdfast/node.json ] || refuse 'this host runs a node: give the log a host of its own'
command -v softhsm2-util >/dev/null || refuse 'the log needs the package softhsm2'
# If this folder was copied over an earlier one, it still has that one's files.
if [ "$acme" = yes ]; then rm -f etc/tls.pem; else rm -f service/acme.env; fi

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
