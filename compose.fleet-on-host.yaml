# Runs a development fleet that was made on a Debian host, in .holdfast: five nodes, two containers each, with SoftHSM.
# It protects nothing. compose.yaml selects this file while HOLDFAST_USER is set.
# `scripts/image fleet` backs up and restores through the same containers.
#
#   ./scripts/fleet up --pinned --nodes 5 --ports 18400 && ./scripts/fleet down     makes .holdfast: keys, configurations, entry
#   docker build $(scripts/trial-release) -t holdfast .                             or: scripts/image build
#   export HOLDFAST_USER=$(id -u):$(id -g) && docker compose up -d                  not as root: the launcher refuses it
#   docker compose run --rm person setup --profile "$PWD/.holdfast/profile.json" --user alice
#   docker compose run --rm person backup "$PWD/docs" --to "$PWD/.holdfast/backups"
#
# Then open the web client at http://localhost:18419, by this name: passkeys belong to it.
#
# core-N runs as you, and sees the folder of its node, with the token and the PIN. node-N is its server. It runs as another user, and
# sees only its store, which it then owns, and node-N/shared. To run the fleet without containers again: sudo chown -R $USER .holdfast
#
# The ceremony wrote paths and ports of 127.0.0.1 into the fleet's files. So folders have the same path inside, and all containers
# share one network. From outside, this machine alone reaches two ports of it: the web client, and the account service where
# people sign in. In production each node has a machine of its own, a device for SoftHSM, and its PIN from custodians
# (docs/operate/production.md).
#
# Each token is a volume of its own. To keep a growing store from filling the token's disk, move every node-N/tokens to another
# file system, and name the folder above the node-N there in HOLDFAST_TOKENS.
name: holdfast

x-program: &program
  image: holdfast
  network_mode: service:accounts
  user: ${HOLDFAST_USER:?set it to the owner of .holdfast}
  read_only: true
  tmpfs: /tmp
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: on-failure
  # Without it, Podman 4.3 kills at once.
  stop_grace_period: 20s
  ulimits:
    core: 0

x-core: &core
  <<: *program
  depends_on:
    users: { condition: service_completed_successfully }
  # The core has no port to ask.
  healthcheck:
    disable: true

# Each depends on its core, so that it stops first. A server whose core ends before it exits with an error,
# and Podman 4.3 then restarts it in the middle of "down".
x-server: &server
  <<: *program
  user: "10002:10002"

services:
  # Gives each store to the servers' user, and writes node-N/shared. It runs to its end before the nodes start.
  users:
    <<: *program
    network_mode: none
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, FSETID]
    restart: "no"
    working_dir: ${PWD}/.holdfast
    entrypoint: ["node", "/opt/holdfast/container-users.mjs"]
    command: ["node-1", "node-2", "node-3", "node-4", "node-5"]
    volumes:
      - ./.holdfast:${PWD}/.holdfast
    healthcheck:
      disable: true

  core-1:
    <<: *core
    command: ["node", "core", "--config", "${PWD}/.holdfast/node-1/shared/node.json"]
    environment:
      SOFTHSM2_CONF: ${PWD}/.holdfast/node-1/softhsm2.conf
    volumes:
      - ./.holdfast/node-1:${PWD}/.holdfast/node-1
      - ${HOLDFAST_TOKENS:-./.holdfast}/node-1/tokens:${PWD}/.holdfast/node-1/tokens

  node-1:
    <<: *server
    depends_on: [core-1]
    command: ["node", "server", "--config", "${PWD}/.holdfast/node-1/shared/node.json"]
    volumes:
      - ./.holdfast/node-1/shared:${PWD}/.holdfast/node-1/shared:ro
      - ./.holdfast/node-1/data:${PWD}/.holdfast/node-1/data
    healthcheck:
      test: ["CMD", "node", "/opt/holdfast/container-health.mjs", "${PWD}/.holdfast/node-1/shared/node.json"]

  core-2:
    <<: *core
    command: ["node", "core", "--config", "${PWD}/.holdfast/node-2/shared/node.json"]
    environment:
      SOFTHSM2_CONF: ${PWD}/.holdfast/node-2/softhsm2.conf
    volumes:
      - ./.holdfast/node-2:${PWD}/.holdfast/node-2
      - ${HOLDFAST_TOKENS:-./.holdfast}/node-2/tokens:${PWD}/.holdfast/node-2/tokens

  node-2:
    <<: *server
    depends_on: [core-2]
    command: ["node", "server", "--config", "${PWD}/.holdfast/node-2/shared/node.json"]
    volumes:
      - ./.holdfast/node-2/shared:${PWD}/.holdfast/node-2/shared:ro
      - ./.holdfast/node-2/data:${PWD}/.holdfast/node-2/data
    healthcheck:
      test: ["CMD", "node", "/opt/holdfast/container-health.mjs", "${PWD}/.holdfast/node-2/shared/node.json"]

  core-3:
    <<: *core
    command: ["node", "core", "--config", "${PWD}/.holdfast/node-3/shared/node.json"]
    environment:
      SOFTHSM2_CONF: ${PWD}/.holdfast/node-3/softhsm2.conf
    volumes:
      - ./.holdfast/node-3:${PWD}/.holdfast/node-3
      - ${HOLDFAST_TOKENS:-./.holdfast}/node-3/tokens:${PWD}/.holdfast/node-3/tokens

  node-3:
    <<: *server
    depends_on: [core-3]
    command: ["node", "server", "--config", "${PWD}/.holdfast/node-3/shared/node.json"]
    volumes:
      - ./.holdfast/node-3/shared:${PWD}/.holdfast/node-3/shared:ro
      - ./.holdfast/node-3/data:${PWD}/.holdfast/node-3/data
    healthcheck:
      test: ["CMD", "node", "/opt/holdfast/container-health.mjs", "${PWD}/.holdfast/node-3/shared/node.json"]

  core-4:
    <<: *core
    command: ["node", "core", "--config", "${PWD}/.holdfast/node-4/shared/node.json"]
    environment:
      SOFTHSM2_CONF: ${PWD}/.holdfast/node-4/softhsm2.conf
    volumes:
      - ./.holdfast/node-4:${PWD}/.holdfast/node-4
      - ${HOLDFAST_TOKENS:-./.holdfast}/node-4/tokens:${PWD}/.holdfast/node-4/tokens

  node-4:
    <<: *server
    depends_on: [core-4]
    command: ["node", "server", "--config", "${PWD}/.holdfast/node-4/shared/node.json"]
    volumes:
      - ./.holdfast/node-4/shared:${PWD}/.holdfast/node-4/shared:ro
      - ./.holdfast/node-4/data:${PWD}/.holdfast/node-4/data
    healthcheck:
      test: ["CMD", "node", "/opt/holdfast/container-health.mjs", "${PWD}/.holdfast/node-4/shared/node.json"]

  core-5:
    <<: *core
    command: ["node", "core", "--config", "${PWD}/.holdfast/node-5/shared/node.json"]
    environment:
      SOFTHSM2_CONF: ${PWD}/.holdfast/node-5/softhsm2.conf
    volumes:
      - ./.holdfast/node-5:${PWD}/.holdfast/node-5
      - ${HOLDFAST_TOKENS:-./.holdfast}/node-5/tokens:${PWD}/.holdfast/node-5/tokens

  node-5:
    <<: *server
    depends_on: [core-5]
    command: ["node", "server", "--config", "${PWD}/.holdfast/node-5/shared/node.json"]
    volumes:
      - ./.holdfast/node-5/shared:${PWD}/.holdfast/node-5/shared:ro
      - ./.holdfast/node-5/data:${PWD}/.holdfast/node-5/data
    healthcheck:
      test: ["CMD", "node", "/opt/holdfast/container-health.mjs", "${PWD}/.holdfast/node-5/shared/node.json"]

  accounts:
    <<: *program
    # It makes the network of the others.
    network_mode: bridge
    # A release has no account service, so this one runs from the checkout.
    entrypoint: ["node", "${PWD}/src/cli/main.ts"]
    command: ["accounts", "start", "--config", "${PWD}/.holdfast/accounts/accounts.json", "--host", "0.0.0.0"]
    ports: ["127.0.0.1:18415:18415", "127.0.0.1:18419:18419"]
    volumes:
      - ./.holdfast/accounts:${PWD}/.holdfast/accounts
      - ./.holdfast/fleet-entry.json:${PWD}/.holdfast/fleet-entry.json:ro
      - ./.holdfast/profile.json:${PWD}/.holdfast/profile.json:ro
      - ./.holdfast/ca.pem:${PWD}/.holdfast/ca.pem:ro
      - ./package.json:${PWD}/package.json:ro
      - ./node_modules:${PWD}/node_modules:ro
      - ./src:${PWD}/src:ro
      - ./share:${PWD}/share:ro
    environment:
      # It gives access tokens to anyone, and the image is for production.
      NODE_ENV: development
    healthcheck:
      disable: true

  # The device of a person, only for "docker compose run".
  person:
    <<: *program
    profiles: [person]
    restart: "no"
    environment:
      XDG_STATE_HOME: ${PWD}/.holdfast
    volumes:
      - .:${PWD}
    healthcheck:
      disable: true
