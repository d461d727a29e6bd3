#!/bin/sh
# Installs or updates one node with Docker Compose, from the folder that "holdfast deploy" wrote for this host.
# The containers read that folder, so leave it where it is. Only a container that must read a change is replaced.
# With an image of release 0.5 or earlier, none is: run "docker compose restart" after a change of node.json.
set -eu
cd "$(dirname "$0")"
refuse() { echo "error: $*" >&2; exit 1; }
has_acme() { grep -q '^  certificate:' compose.yaml; }
stores_pin() { grep -q '^  pin:' compose.yaml; }

# Whether the service has a container with other settings, or with an earlier image of the same name.
is_outdated() {
  container=$(docker compose ps -aq "$1" | head -n 1)
  [ -n "$container" ] || return 1
  image=$(docker image inspect -f '{{.Id}}' "$(docker inspect -f '{{.Config.Image}}' "$container")")
  found=$(docker inspect -f '{{index .Config.Labels "com.docker.compose.config-hash"}} {{.Image}}' "$container")
  [ "$1 $found" != "$(docker compose config --hash "$1") $image" ]
}

# On Podman 4, a plain "docker compose up" replaces every container, and the core would lose its PIN.
up() {
  outdated=$(for service; do ! is_outdated "$service" || echo "$service"; done)
  [ -z "$outdated" ] || docker compose up -d --no-deps $outdated
  docker compose up -d --no-recreate "$@"
}

if ! has_acme; then
  [ -f tls.pem ] || refuse "$PWD/tls.pem is missing: have tls.csr certified, and put the chain there"
  cp tls.pem etc/
fi
chmod -R a+rX etc
# The image does not know the groups of this host by their names.
sed -n 's/.*\${\(HOLDFAST_GID_[A-Za-z0-9_]*\):-\(.*\)}.*/\1 \2/p' compose.yaml | while read -r variable group; do
  number=$(getent group "$group" | cut -d: -f3)
  [ -z "$number" ] || grep -qsx "$variable=$number" .env || printf '\n%s\n' "$variable=$number" >>.env
done
sh copy-token.sh docker compose run --rm -T --entrypoint sh core
# First, so that a server that runs is not replaced by one without a certificate.
if has_acme; then
  up certificate
  docker compose exec -T certificate sh /etc/holdfast/renew-certificate.sh </dev/null ||
    refuse 'the ACME authority gave no certificate: it must reach this host at port 80'
fi
pin_volume=$(docker compose ps -aq core | xargs -r docker inspect | grep -om1 'holdfast-pin-[0-9a-f]\{16\}') || true
up $(docker compose config --services)
if [ -n "$pin_volume" ] && ! stores_pin; then
  echo "warning: the core revokes its stored PIN, but copies of this disk stay valid. \"holdfast deploy custody\" changes the PIN. You can remove the volume $pin_volume." >&2
fi
if stores_pin; then condition='Unless the node has stored its PIN'; else condition='If the core was started just now'; fi
echo "$condition, it waits for its custodians: docker compose exec core holdfast custodian give"
