#!/bin/sh
# Installs or updates a fleet's daily snapshot with Docker Compose, and takes one now. Run it on a machine that has no node
# and no spare. The container reads this folder, so leave it where it is. job.env may have variables for S3 or a proxy.
set -eu
umask 022
cd "$(dirname "$0")"
. ./install.env
. ./revision.env
. ./install-revision.sh
. ./install-check.sh
record=etc
for option; do take_option "$option"; done
[ -z "$only_checks" ] || { check_containers; exit; }
! is_older || refuse "$older. The container reads this folder, so copy the newer one here again"
begin_revision
# The container's user must read the secret, and no other user of this host.
chmod 0700 .
chmod -R a+rX etc
touch job.env
if [ -n "$folder" ]; then
  mkdir -p "$folder"
  docker compose run --rm -T --user 0 --cap-add CHOWN job "chown holdfast: $folder"
fi
docker compose stop
finish_revision
status=0
docker compose run --rm -T job 'rm -f /var/lib/holdfast/last-run
  /opt/holdfast/container-start snapshots run --config /etc/holdfast-snapshot/snapshots.json &&
  touch /var/lib/holdfast/last-run' || status=$?
docker compose up -d --force-recreate
[ $status = 0 ] || { echo 'error: the job runs, but it has no whole snapshot yet, or its report was not accepted: see docker compose logs' >&2; exit $status; }
echo "The project holdfast-snapshot-$fleet takes a snapshot every day."
