# A development fleet of five nodes with the web client. It uses SoftHSM, so it protects nothing.
#
#   docker compose up
#
# docs/use/containers.md shows how to back up and restore with it. The services are in compose.fleet.yaml.
# Setting HOLDFAST_USER selects compose.fleet-on-host.yaml instead, for a fleet that scripts/fleet made in .holdfast.
name: holdfast

include:
  - compose.fleet${HOLDFAST_USER:+-on-host}.yaml
