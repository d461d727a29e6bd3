/**
 * A node's configuration: one JSON file, read once at the start. Paths are relative to the file's folder.
 * Each key states what it is for, and the worst that an attacker who controls it can do.
 * docs/reference/node-configuration.md is made from this file, and a test compares them.
 *
 * A node refuses to start with an invalid configuration, and names the key. The PIN is never in this file, in
 * an argument or in the environment (src/hsm/pin/pin.ts).
 */

import { configuredLocation, locationAt, timeoutSeconds } from '#hsm/config';
import {
  count,
  daemonKeys,
  documented,
  ms,
  port,
  proxies,
  readConfiguration,
  subnets,
  withOldKeys,
  word,
} from '#platform/system';
import * as v from '#protocol/schema';
import { FRESHNESS_MS } from '#protocol/trust';
import { pinStoreAt, pinStoreConfig } from '../pin-store/config.ts';
import { DEFAULT_LOCK_DELAY_MS, DEFAULT_TIMING } from '../time.ts';
import { OLD_KEYS } from './old-config.ts';
import { tenants } from './tenants.ts';

const DENY = 'deny service at this node';
const STORE = 'as `dataDir`';
const SEE = 'see who asks and when, and deny service at this node';

const address = v.pipe(
  v.string(),
  v.regex(/^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9.-]+):[0-9]{1,5}$/, 'expected host:port'),
);

const token = configuredLocation("this node's token", {
  module: 'run code in this node, and so use one share, which is worth nothing alone',
  label: 'point to a token with other keys. The node then refuses to start',
  pin: 'with the token: use its keys without counting guesses, and so use one share, which is worth nothing alone',
  deny: DENY,
});

const publicListener = v.strictObject({
  host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for clients.', DENY),
  port: documented(port, 'Port to listen on for clients; 0 takes any free one.', DENY),
  tlsCertificateFile: documented(
    word,
    'PEM chain of the TLS certificate that clients see. Read again when it changes, and on SIGHUP.',
    SEE,
  ),
  tlsKeyFile: documented(
    v.optional(word),
    'PEM key of that TLS certificate. Without it: the TLS key in the token.',
    SEE,
  ),
  origins: documented(
    v.optional(v.list(v.url(), 0, 64), []),
    'Web origins whose pages may send requests.',
    "let another page send requests with an access token that it has. It still needs the person's client key",
  ),
  proxies,
  proxyProtocol: documented(
    v.optional(subnets),
    'Addresses and subnets of the proxies that pass TLS through, and name the client by the PROXY protocol, version 1 or 2. Nobody else may send that header.',
    'escape or misdirect the limits of one address',
  ),
  requestsPerMinute: documented(
    v.optional(count, 600),
    'Requests under `/v1` that one address may make in a minute. It may make as many health checks, and as many other requests, but at least 600.',
    'deny service, or allow a flood',
  ),
  operatorRoutes: documented(
    v.optional(v.boolean(), false),
    'Whether whoever has the secret of `snapshotSecretDigest` may take snapshots and read metrics here, under /operator.',
    'let the holder of that secret do so from anywhere',
  ),
  latencyTargetMs: documented(
    v.optional(ms, 1000),
    'The node refuses new people as `overloaded` rather than take longer than this for a status.',
    DENY,
  ),
  connectionsMax: documented(v.optional(count, 1024), 'Connections at one time.', DENY),
  connectionsPerAddressMax: documented(
    v.optional(count, 128),
    'Connections from one address (in IPv6, one /56) at one time; `proxies` may have more.',
    DENY,
  ),
  requestLimitMs: documented(v.optional(ms, 10_000), 'Time to send a whole request.', DENY),
  drainMs: documented(
    v.optional(v.int(0, 600_000), 0),
    'How long the node still serves after it is asked to stop, while `/ready` says no. Behind a load balancer: as long as it takes to notice.',
    DENY,
  ),
});

const peerListener = v.strictObject({
  host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for the other nodes.', DENY),
  port: documented(port, 'Port to listen on for the other nodes; 0 takes any free one.', DENY),
  connectionsMax: documented(
    v.optional(count, 512),
    'Connections at one time; each of the other nodes may have an equal part of them.',
    DENY,
  ),
  strangersPerAddressMax: documented(
    v.optional(count, 128),
    'Connections from one address (in IPv6, one /56) at one time that have not shown a TLS certificate of this fleet.',
    DENY,
  ),
  handshakeLimitMs: documented(v.optional(ms, 5_000), 'Time to show a TLS certificate of this fleet.', DENY),
  requestLimitMs: documented(v.optional(ms, 10_000), 'Time to send a whole request.', DENY),
});

const database = v.strictObject({
  host: documented(
    word,
    'Name or address of a database that speaks the protocol of PostgreSQL, or the folder of its socket.',
    STORE,
  ),
  port: documented(v.optional(port, 5432), 'Its port. It is part of the name of a socket, too.', STORE),
  name: documented(word, 'Name of the database. Each node has its own.', STORE),
  user: documented(word, 'User who owns the tables.', STORE),
  passwordFile: documented(
    v.optional(word),
    'File with the password. Read again for each connection.',
    STORE,
  ),
  caFile: documented(
    v.optional(word),
    "PEM file with the authorities for the database's TLS certificate. By default those of the system and of Node.js. The node connects without TLS only to a socket or to this machine.",
    STORE,
  ),
  silenceMs: documented(
    v.optional(ms, 10_000),
    'How long the node may be silent before a standby takes the store.',
    'have two nodes take the store from each other, or delay the standby',
  ),
});

const timing = v.optional(
  v.strictObject({
    limitMs: documented(
      v.optional(ms, DEFAULT_TIMING.limitMs),
      "Time for one whole conversation with the fleet on a client's behalf.",
      DENY,
    ),
    answerLingerMs: documented(
      v.optional(ms, DEFAULT_TIMING.answerLingerMs),
      'How long to wait for the others once enough have answered.',
      DENY,
    ),
    recordLingerMs: documented(
      v.optional(ms, DEFAULT_TIMING.recordLingerMs),
      'The same for messages that every node should get.',
      DENY,
    ),
    peerLimitMs: documented(
      v.optional(ms, DEFAULT_TIMING.peerLimitMs),
      'Time for one call to another node.',
      DENY,
    ),
    rejoinIntervalMs: documented(
      v.optional(ms, DEFAULT_TIMING.rejoinIntervalMs),
      'How often a node that has just started asks whether its token was rolled back.',
      DENY,
    ),
    catchUpIntervalMs: documented(
      v.optional(v.pipe(ms, v.maxValue(20_000)), DEFAULT_TIMING.catchUpIntervalMs),
      'How often to ask each other node for changes. After 20 empty answers the pause grows sixfold, up to 12 seconds.',
      'keep this node behind',
    ),
    dueIntervalMs: documented(
      v.optional(ms, DEFAULT_TIMING.dueIntervalMs),
      'How often to look for locks and for shares to erase.',
      'delay locks and erasures at this node',
    ),
    lockRetryMs: documented(
      v.optional(ms, DEFAULT_TIMING.lockRetryMs),
      'How long to wait before seeking a lock again.',
      'delay locks at this node',
    ),
    lockDelayMs: documented(
      v.optional(ms, DEFAULT_LOCK_DELAY_MS),
      'How long after the last guess to seek a lock. A confirmation of that guess needs time to arrive.',
      'lock an account whose last guess was right. A lock still needs a quorum of nodes',
    ),
  }),
  {},
);

const transparency = v.strictObject({
  rootFile: documented(
    word,
    'The root.json that this node pins, of any version: it names the entry-signing keys, and those of the log, the witness, the operator and the cosigners.',
    'make this node serve a bundle that no client accepts, and sign accurate entries that other entry-signing keys signed',
  ),
  minCosigners: documented(
    v.optional(v.int(0, 16), 1),
    'How many different cosigners must have signed a bundle before this node takes it.',
    'make this node serve a bundle that clients refuse',
  ),
  freshnessMs: documented(
    v.optional(v.int(1), FRESHNESS_MS),
    'Maximum age of the cosignatures in a bundle that this node takes.',
    'make this node serve a bundle that clients refuse',
  ),
  intervalMs: documented(
    v.optional(ms, 10_000),
    'How often to ask each other node for a newer bundle.',
    'keep an older bundle here; clients refuse it in time',
  ),
});

const core = v.strictObject({
  socket: documented(
    word,
    "Path of the core's socket, for `holdfast node core` and `holdfast node server`. The server's user must be in the socket's group.",
    'act as the server of this node: see who asks, deny service, and withhold or roll back records. This reveals no share, and gives no extra guess',
  ),
  dataDir: documented(
    word,
    'Folder of the core, to which the server must not write: keys of account services, the newest bundle, and the counters of a token without data objects. Made if missing.',
    'as `countersDir`, and make this node forget a newer bundle',
  ),
});

const config = v.strictObject({
  self: documented(
    word,
    "This node's name in the fleet entry.",
    'nothing. The token says which node it is, and the node refuses another name',
  ),
  entryFile: documented(
    word,
    'The fleet entry: one line of JSON.',
    'make this node refuse to start. Clients accept only the entry that they verified',
  ),
  dataDir: documented(
    word,
    'Folder of the store. Made if missing. Without `core`, the core keeps its own files there too.',
    'learn how many slots there are and how large their records are, and make this node refuse until it has caught up. This reveals no account and no secret, and gives no extra guess',
  ),
  countersDir: documented(
    v.optional(word),
    'Folder for the counters, outside of the token. The disk then limits the number of accounts, and not the token. Made if missing. The node moves counters that are in the token there, and cannot move them back.',
    'put this node into quarantine, or make it refuse some accounts. This reveals no account and no secret, and gives no extra guess',
  ),
  /** Needed to run core and server as different users. */
  core: v.optional(core),
  /** Without it, the store is in `dataDir`. */
  database: v.optional(database),
  token,
  pinStore: v.optional(pinStoreConfig),
  tokenSessions: documented(
    v.optional(v.pipe(count, v.maxValue(64)), 2),
    'Sessions in which the token signs and evaluates at the same time. Under load, each gets a thread. Raise it for an HSM on the network if calls wait for the token.',
    DENY,
  ),
  tokenTimeoutSeconds: documented(
    v.optional(timeoutSeconds, 10),
    'How long the running node waits for one call to its HSM, before it connects again. Raise it for HSMs that fail over slowly.',
    DENY,
  ),
  lostSharesAccepted: documented(
    v.optional(v.int(0), 0),
    'A successor is not ready while it lacks more shares than this that an earlier token of its node had.',
    DENY,
  ),
  snapshotSecretDigest: documented(
    v.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits'))),
    'SHA-256 of the secret that the commands for snapshots show. Without it the node refuses them.',
    'take snapshots, which only the spares open, and slow this node down',
  ),
  public: publicListener,
  peer: peerListener,
  peers: documented(
    v.dictionary(word, address),
    'Peer listeners of the other nodes: name to host:port.',
    'deny service between nodes. A node speaks to no other identity key',
  ),
  tenants,
  /** For fleets with a transparency log. Without it the fleet entry is pinned in the clients. */
  transparency: v.optional(transparency),
  peerCalls: v.optional(
    v.strictObject({
      connectionsMax: documented(v.optional(count, 32), 'Connections to each other node.', DENY),
      inFlightMax: documented(v.optional(count, 1024), 'Calls to each other node that run or wait.', DENY),
    }),
    {},
  ),
  timing,
  ...daemonKeys('the node', { deny: DENY, see: 'see how many people use this node, and when' }),
});

export const configSchema = config;
const readable = withOldKeys(config, OLD_KEYS);
export type Config = v.Output<typeof readable>;
/** The configuration as the operator writes it. */
export type ConfigFile = v.Input<typeof config>;

/** @throws `configuration` naming the file and the key */
export function readConfig(file: string): Config {
  const { value, at } = readConfiguration(file, readable);
  const { token: hsm, public: clients, transparency: published, database: records, ...rest } = value;
  return {
    ...rest,
    entryFile: at(rest.entryFile),
    dataDir: at(rest.dataDir),
    ...(rest.core && { core: { socket: at(rest.core.socket), dataDir: at(rest.core.dataDir) } }),
    ...(rest.countersDir && { countersDir: at(rest.countersDir) }),
    ...(records && {
      database: {
        ...records,
        ...(records.passwordFile && { passwordFile: at(records.passwordFile) }),
        ...(records.caFile && { caFile: at(records.caFile) }),
      },
    }),
    token: locationAt(hsm, at),
    ...(rest.pinStore && { pinStore: pinStoreAt(rest.pinStore, at) }),
    public: {
      ...clients,
      tlsCertificateFile: at(clients.tlsCertificateFile),
      ...(clients.tlsKeyFile && { tlsKeyFile: at(clients.tlsKeyFile) }),
    },
    tenants: rest.tenants.map((tenant) => ({
      ...tenant,
      ...(tenant.eventsCaFile && { eventsCaFile: at(tenant.eventsCaFile) }),
      accountServices: tenant.accountServices.map((service) => ({
        ...service,
        ...(service.jwksFile && { jwksFile: at(service.jwksFile) }),
        ...(service.caFile && { caFile: at(service.caFile) }),
      })),
    })),
    ...(published && { transparency: { ...published, rootFile: at(published.rootFile) } }),
  };
}
