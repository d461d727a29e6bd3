#!/bin/sh
# Installs or updates one node with Docker Compose, from the folder that "holdfast deploy" wrote for this host.
# The containers read that folder, so leave it where it is. Only a container that must read a change is replaced.
# It waits until the node is ready, or lacks only its custodians or other nodes. Otherwise it exits with 6.
#   --wait=SECONDS        how long to wait at most (default: 300)
#   --overwrite-shares    installs a folder from before a change of custody or a replacement
set -eu
cd "$(dirname "$0")"
[ -f install.env ] || { echo 'error: install.env is missing: copy the folder again' >&2; exit 1; }
. ./install.env
. ./install-common.sh
record=etc
# The containers' users must read etc, which may have the secret URL of a webhook, and no other user of this host.
chmod 0700 .
is_ready() { docker compose exec -T server node --input-type=module - /etc/holdfast/node.json <ready.mjs; }
has_acme() { grep -q '^  certificate:' compose.yaml; }
stores_pin() { grep -q '^  pin:' compose.yaml; }

# Whether the service has a container that was made with other settings.
has_old_settings() {
  container=$(container_of "$1")
  [ -n "$container" ] || return 1
  [ "$1 $(docker inspect -f '{{index .Config.Labels "com.docker.compose.config-hash"}}' "$container")" != "$(docker compose config --hash "$1")" ]
}
is_outdated() { has_old_settings "$1" || { [ -n "$container" ] && has_old_image "$container"; }; }

if [ -n "$only_checks" ]; then
  check_containers
  for service in $(docker compose config --services); do
    ! has_old_settings "$service" || echo "the container $service has other settings"
  done
  has_acme || [ -f etc/tls.pem ] || echo "$PWD/etc/tls.pem is missing"
  exit
fi

# On Podman 4, a plain "docker compose up" replaces every container, and the core would lose its PIN.
up() {
  outdated=$(for service; do ! is_outdated "$service" || echo "$service"; done)
  [ -z "$outdated" ] || docker compose up -d --no-deps $outdated
  docker compose up -d --no-recreate "$@"
}

# A run that is cut between its two renames leaves only .previous.
[ -d .installed ] || [ ! -d .previous ] || mv .previous .installed

# An older folder has overwritten etc before this script runs. So .installed has a copy of what the containers need.
refuse_older() {
  # The folder will have files of both, so no run may use it before the next copy.
  rm -f install.env tls.pem
  cp -R .installed/etc .installed/compose.yaml .
  [ ! -f .installed/tls.pem ] || cp .installed/tls.pem .
  chmod -R a+rX etc
  refuse "$1. The installed files are back in this folder, so copy it again before the next try"
}
[ -n "$overwrite_shares" ] || [ ! -s .installed/replaced ] || [ "$(cat .installed/replaced)" -le "$replaced" ] ||
  refuse_older "this folder is older than the last replacement of the token. Generate it from the newest copy of the deployment's folder, or pass --overwrite-shares"
! has_newer_shares .installed/etc || refuse_older "$newer_shares"
{ ! is_older && { has_acme || ! has_older_certificate; }; } || refuse_older "$older"
[ ! -s .installed/replaced ] || record_earlier_token "$(cat .installed/replaced)"
begin_revision

if has_acme; then
  # An earlier folder has left it, and it would be installed when ACME ends.
  rm -f tls.pem
else
  [ -f tls.pem ] || refuse "$PWD/tls.pem is missing: have tls.csr certified, and put the chain there"
  # The one in etc may have been renewed on this host.
  { [ -f etc/tls.pem ] && cmp -s tls.pem .installed/tls.pem; } || cp tls.pem etc/
  record_certificate
fi
chmod -R a+rX etc
# Not in place: half a copy of the shares would pass for newer ones.
rm -rf .installing .previous
mkdir .installing
cp -R etc compose.yaml .installing
rm -f .installing/etc/tls.pem .installing/etc/revision* .installing/etc/tls.history .installing/etc/token .installing/etc/installing
has_acme || cp tls.pem .installing
echo "$replaced" >.installing/replaced
[ ! -d .installed ] || mv .installed .previous
mv .installing .installed
rm -rf .previous
! is_ready >/dev/null 2>&1 || touch .was-ready
# The image does not know the groups of this host by their names.
sed -n 's/.*\${\(HOLDFAST_GID_[A-Za-z0-9_]*\):-\(.*\)}.*/\1 \2/p' compose.yaml | while read -r variable group; do
  number=$(getent group "$group" | cut -d: -f3)
  [ -z "$number" ] || grep -qsx "$variable=$number" .env || printf '\n%s\n' "$variable=$number" >>.env
done
sh copy-token.sh docker compose run --rm -T --entrypoint sh core
echo "$token_name" | write_record token
# First, so that a server that runs is not replaced by one without a certificate.
if has_acme; then
  up certificate
  docker compose exec -T certificate sh /etc/holdfast/renew-certificate.sh </dev/null ||
    refuse 'the ACME authority gave no certificate: it must reach this host at port 80'
fi
pin_volume=$(docker compose ps -aq core | xargs -r docker inspect | grep -om1 'holdfast-pin-[0-9a-f]\{16\}') || true
# Custodians may take hours.
if is_outdated core && ! { [ -n "$pin_volume" ] && stores_pin; }; then rm -f .was-ready; fi
up $(docker compose config --services)
# The container that renewed the certificate by ACME.
has_acme || docker compose up -d --no-recreate --remove-orphans
if [ -n "$pin_volume" ] && ! stores_pin; then
  echo "warning: the core revokes its stored PIN, but copies of this disk stay valid. \"holdfast deploy custody ROLE\" changes the PIN. You can remove the volume $pin_volume." >&2
fi
finish_revision
wait_until_ready .was-ready
echo "The node is installed, and waits for its custodians: docker compose exec core holdfast custodian give"
