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
  parseConfiguration,
  port,
  proxies,
  readUtf8,
  subnets,
  word,
} from '#platform/system';
import * as v from '#protocol/schema';
import { FRESHNESS_MS } from '#protocol/trust';
import { pinStoreAt, pinStoreConfig } from '../pin-store/config.ts';
import { DEFAULT_LOCK_DELAY_MS, DEFAULT_TIMING } from '../time.ts';
import { CATCH_UP_INTERVAL_MAX_MS, OLD_NODE_KEYS } from './old-keys.ts';
import { tenants } from './tenants.ts';

const DENY = 'deny service at this node';
const STORE = 'as `dataDir`';
const SEE = 'see who asks and when, and deny service at this node';

const address = v.pipe(
  v.string(),
  v.regex(/^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9.-]+):[0-9]{1,5}$/, 'expected host:port'),
);

const token = configuredLocation("this node's token", {
  module: "run code in this node, and so use this node's shares, which alone open nothing",
  label: 'point to a token with other keys. The node then refuses to start',
  pin: "with the token: use its keys without counting guesses, and so use this node's shares, which alone open nothing",
  deny: DENY,
});

const publicListener = v.strictObject({
  host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for clients.', DENY),
  port: documented(port, 'Port to listen on for clients; 0 picks a free port.', DENY),
  tlsCertificateFile: documented(
    word,
    'PEM chain of the TLS certificate that clients see. Read again when it changes, and on SIGHUP.',
    SEE,
  ),
  tlsKeyFile: documented(
    v.optional(word),
    'PEM key of that TLS certificate. By default the node uses the TLS key in the token.',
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
    'evade the per-address limits, or use up those of another address',
  ),
  requestsPerMinute: documented(
    v.optional(count, 600),
    'Requests under `/v1` that one address may make in a minute. Health checks and other requests each have a separate limit of the same size, but at least 600.',
    'deny service, or allow a flood',
  ),
  operatorRoutes: documented(
    v.optional(v.boolean(), false),
    'Whether the public listener serves snapshots and metrics under /operator, to callers who have the secret of `snapshotSecretDigest`.',
    'let the holder of that secret take snapshots and read metrics from anywhere',
  ),
  latencyTargetMs: documented(
    v.optional(ms, 1000),
    'Target latency of a status request. To meet it, the node refuses further users with `overloaded`.',
    DENY,
  ),
  connectionsMax: documented(v.optional(count, 1024), 'Maximum number of open connections.', DENY),
  connectionsPerAddressMax: documented(
    v.optional(count, 128),
    'Maximum number of open connections from one address (in IPv6, one /56). The addresses in `proxies` may have more.',
    DENY,
  ),
  requestLimitMs: documented(v.optional(ms, 10_000), 'Time limit for receiving a whole request.', DENY),
  drainMs: documented(
    v.optional(v.int(0, 600_000), 0),
    'How long the node still serves after it is asked to stop, while `/ready` answers 503. Set it to the time that your load balancer needs to notice.',
    DENY,
  ),
});

const peerListener = v.strictObject({
  host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for the other nodes.', DENY),
  port: documented(port, 'Port to listen on for the other nodes; 0 picks a free port.', DENY),
  connectionsMax: documented(
    v.optional(count, 512),
    'Maximum number of open connections. Each of the other nodes may have an equal part of them.',
    DENY,
  ),
  strangersPerAddressMax: documented(
    v.optional(count, 128),
    'Maximum number of connections from one address (in IPv6, one /56) that have not yet shown a TLS certificate of this fleet.',
    DENY,
  ),
  handshakeLimitMs: documented(
    v.optional(ms, 5_000),
    'Time limit for a peer to show a TLS certificate of this fleet.',
    DENY,
  ),
  requestLimitMs: documented(v.optional(ms, 10_000), 'Time limit for receiving a whole request.', DENY),
});

const database = v.strictObject({
  host: documented(
    word,
    'Name or address of a database that speaks the protocol of PostgreSQL, or the folder of its socket.',
    STORE,
  ),
  port: documented(
    v.optional(port, 5432),
    "Port of the database. It is also part of the name of the database's socket.",
    STORE,
  ),
  name: documented(word, 'Name of the database. Each node has its own.', STORE),
  user: documented(word, 'User who owns the tables.', STORE),
  passwordFile: documented(
    v.optional(word),
    'File with the password. Read again for each connection.',
    STORE,
  ),
  caFile: documented(
    v.optional(word),
    "PEM file with the authorities for the database's TLS certificate. The default is the authorities of the system and of Node.js. The node connects without TLS only to a socket or to this machine.",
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
      'Time limit for all calls that this node makes to the fleet for one client request.',
      DENY,
    ),
    answerLingerMs: documented(
      v.optional(ms, DEFAULT_TIMING.answerLingerMs),
      'How long to wait for the remaining nodes once enough nodes have answered.',
      DENY,
    ),
    recordLingerMs: documented(
      v.optional(ms, DEFAULT_TIMING.recordLingerMs),
      'Like `answerLingerMs`, but for messages that every node should get.',
      DENY,
    ),
    peerLimitMs: documented(
      v.optional(ms, DEFAULT_TIMING.peerLimitMs),
      'Time limit for one call to another node.',
      DENY,
    ),
    rejoinIntervalMs: documented(
      v.optional(ms, DEFAULT_TIMING.rejoinIntervalMs),
      'How often a node that has just started asks whether its token was rolled back.',
      DENY,
    ),
    catchUpIntervalMs: documented(
      v.optional(v.pipe(ms, v.maxValue(CATCH_UP_INTERVAL_MAX_MS)), DEFAULT_TIMING.catchUpIntervalMs),
      'How often to ask each other node for changes. After 20 empty answers the pause grows sixfold, up to 12 seconds.',
      'keep this node from catching up',
    ),
    dueIntervalMs: documented(
      v.optional(ms, DEFAULT_TIMING.dueIntervalMs),
      'How often to look for passcodes to lock, and for shares to erase.',
      'delay locks and erasures at this node',
    ),
    lockRetryMs: documented(
      v.optional(ms, DEFAULT_TIMING.lockRetryMs),
      'How long to wait before trying again to lock a passcode.',
      'delay locks at this node',
    ),
    lockDelayMs: documented(
      v.optional(ms, DEFAULT_LOCK_DELAY_MS),
      'How long to wait after the last allowed guess before locking the passcode. If that guess was right, its confirmation needs time to arrive.',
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
    'keep an older bundle on this node, until clients refuse it as too old',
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
    'Folder of the core, to which the server must not write. It has the keys of account services, the newest bundle, and the counters of a token without data objects. It is created if it is missing.',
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
    'Folder of the store. It is created if it is missing. Without `core`, the core keeps its own files there too.',
    'learn how many slots there are and how large their records are, and make this node refuse until it has caught up. This reveals no account and no secret, and gives no extra guess',
  ),
  countersDir: documented(
    v.optional(word),
    'Folder for the counters, outside of the token. The number of accounts is then limited by the disk instead of the token. It is created if it is missing. The node moves existing counters from the token to this folder, and cannot move them back.',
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
    "How many of its predecessor's shares a successor token may lack. If it lacks more, the node is not ready.",
    DENY,
  ),
  snapshotSecretDigest: documented(
    v.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits'))),
    'SHA-256 of the secret with which the snapshot commands authenticate. Without this key, the node refuses those commands. With `public.operatorRoutes`, whoever knows the digest can read the metrics.',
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
      connectionsMax: documented(
        v.optional(count, 32),
        'Maximum number of connections to each other node.',
        DENY,
      ),
      inFlightMax: documented(
        v.optional(count, 1024),
        'Maximum number of running or queued calls to each other node.',
        DENY,
      ),
    }),
    {},
  ),
  timing,
  ...daemonKeys('the node', { deny: DENY, see: 'see how many people use this node, and when' }),
});

export const configSchema = config;
export type Config = v.Output<typeof config>;
/** The configuration as the operator writes it. */
export type ConfigFile = v.Input<typeof config>;

/** @throws `configuration` naming the file and the key */
export function readConfig(file: string): Config {
  const { value, at } = parseConfiguration(readUtf8(file), file, config, OLD_NODE_KEYS);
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
