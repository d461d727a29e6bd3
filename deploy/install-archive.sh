#!/bin/sh
# Installs a release from its archive, on a machine that gets no folder from "holdfast deploy". Run it as root:
#
#   sh deploy/install-archive.sh holdfast-0.10.0-linux-x64.tar
#
# It also installs the signature beside the archive, links the command holdfast, and removes unused releases.
# If the machine runs a node, it restarts that with the release, and waits until it is ready. Otherwise it exits with 6.
set -eu
umask 022
here=$(dirname "$0") link=/opt/holdfast/current measurement='' archive=${1:-} config=/etc/holdfast/node.json
. "$here/install-revision.sh"
. "$here/install-release.sh"
[ $# = 1 ] && [ -f "$archive" ] || refuse 'name one archive, as "npm run release" builds it'
require_system
[ ! -f /etc/holdfast/installed ] || refuse 'this node is from a deployment file: run "holdfast deploy apply", or install.sh in its folder'
has_node() { systemctl is-enabled --quiet holdfast-core 2>/dev/null; }
! has_node || [ -f "$archive.note" ] || refuse "$archive.note is missing, and no node starts without that signature"
lock_releases || refuse 'another installation is running'

measurement=$(measurement_of "$archive")
prepare_release
[ ! -f "$archive.note" ] || install_note "$archive.note"
link_release
ln -sfn $link/bin/holdfast /usr/local/bin/holdfast
if has_node && [ "$(release_of_unit holdfast-core) $(release_of_unit holdfast-server)" != "$target $target" ]; then
  systemctl restart holdfast-core holdfast-server
fi
remove_unused_releases
has_node || { echo "$target is installed."; exit; }

echo 'Waiting for the node. If it needs its PIN, the custodians now run "holdfast custodian give".'
for _ in $(seq 300); do
  why=$($link/node_modules/node-linux-*/bin/node "$here/ready.mjs" $config 2>&1) && { echo 'The node is installed, and ready.'; exit; }
  sleep 1
done
echo "error: the node is installed, but not ready. Leave the other hosts alone, and run this again to wait longer. It says: $why" >&2
exit 6
