/**
 * A witness's configuration: one JSON file, read once at the start. Paths are relative to the file's folder. Each
 * key's documentation states its purpose, and the worst that an attacker who controls that setting can do. The
 * table in docs/reference/witness-configuration.md is generated from this file, and a test compares them. With the
 * section `log`, the witness keeps its own log. Without it, it cosigns the logs of others.
 * A witness refuses to start with an invalid configuration, and names the key.
 */

import { configuredLocation, labelledLocation, locationAt } from '#hsm/config';
import {
  count,
  daemonKeys,
  documented,
  ms,
  PROXY_COUNT,
  port,
  proxies,
  readConfiguration,
  word,
} from '#platform/system';
import { toId } from '#protocol/base';
import { VKEY_LENGTH_MAX } from '#protocol/notes';
import * as v from '#protocol/schema';
import { isSafeUrl } from './admission/url-guard.ts';

const digest = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits'),
  v.transform(toId),
);
/** A key name in the signed-note format, which may contain neither white space nor a plus sign. */
const keyName = v.pipe(
  v.string(),
  v.regex(/^[^\s+\p{Cc}]{1,255}$/u, 'expected a name without white space or plus signs'),
);
const vkey = v.nonEmptyText(512);
const longVkey = v.nonEmptyText(VKEY_LENGTH_MAX);

const DENY = 'deny service at this witness';
const SEE = 'see who reads and when, and deny service at this witness';
const ALONE = 'sign checkpoints as this witness. Clients accept none without the operator and a cosigner';

const ROOT = 'sign roots as this witness. None is valid without the operator';

const url = v.pipe(v.httpUrl(), v.check(isSafeUrl, 'expected an https URL, or http to this machine'));

const token = configuredLocation("this witness's token", {
  module: `run code in this witness, and so ${ALONE}`,
  label:
    'point to a token with other keys. The witness then refuses to start, because the roots do not name them',
  pin: `with the token: ${ALONE}`,
  deny: DENY,
});

const publicListener = v.pipe(
  v.strictObject({
    host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for everyone.', DENY),
    port: documented(port, 'Port to listen on for everyone; 0 picks a free port.', DENY),
    tlsCertificateFile: documented(
      word,
      'PEM chain of the TLS certificate that both listeners show. Read again when it changes.',
      SEE,
    ),
    tlsKeyFile: documented(
      v.optional(word),
      'PEM key of that TLS certificate; `setup` makes it if it is not there.',
      SEE,
    ),
    tlsToken: documented(
      v.optional(labelledLocation('that token', { module: SEE, label: SEE, pin: SEE, deny: DENY })),
      'In place of `tlsKeyFile`: a token of the same module that holds only the TLS key. It has `label` and `pin` (or `pinFile`), as in `token`.',
      SEE,
    ),
    proxies,
    requestsPerMinute: documented(
      v.optional(count, 600),
      'Requests that one address may make in a minute.',
      'deny service, or allow a flood',
    ),
    connectionsMax: documented(v.optional(count, 1024), 'Maximum number of open connections.', DENY),
    connectionsPerAddressMax: documented(
      v.optional(count, 128),
      'Maximum number of open connections from one address (in IPv6, one /56). The addresses in `proxies` may have more.',
      DENY,
    ),
    requestLimitMs: documented(v.optional(ms, 10_000), 'Time limit for receiving a whole request.', DENY),
  }),
  v.forward(
    v.check(
      ({ tlsKeyFile, tlsToken }) => (tlsKeyFile === undefined) !== (tlsToken === undefined),
      'expected either tlsKeyFile or tlsToken',
    ),
    ['tlsKeyFile'],
  ),
);

const operatorListener = v.strictObject({
  host: documented(v.optional(word, '0.0.0.0'), 'Address to listen on for the operator.', DENY),
  port: documented(port, 'Port to listen on for the operator; 0 picks a free port.', DENY),
  clients: documented(
    v.optional(v.list(digest, 0, 16), []),
    "Who may submit: SHA-256 of the SubjectPublicKeyInfo of each of the operator's TLS keys, in hex. `join` adds it.",
    'submit entries, which count only if the entry-signing keys signed them',
  ),
  connectionsMax: documented(v.optional(count, 64), 'Maximum number of open connections.', DENY),
});

const otherWitness = v.strictObject({
  vkey: longVkey,
  url,
  mirror: v.optional(v.boolean()),
  authorityFile: v.optional(word),
});

const watched = v.strictObject({
  origin: keyName,
  witness: digest,
  url,
  intervalMs: ms,
  replacedBy: v.optional(v.strictObject({ standby: digest, seconds: v.int(1) })),
});
export type Watched = v.Output<typeof watched>;

const log = v.strictObject({
  origin: documented(
    keyName,
    'Origin of the log and name of its key: the URL where it can be read, without the scheme.',
    'make this witness refuse to start, because the roots name the origin',
  ),
  rootsDir: documented(
    word,
    'Folder with `<version>.root.json`, from the first one that this witness trusts to the newest.',
    'choose whose entries the log admits. Clients accept only roots that follow from their own',
  ),
  rootToken: documented(
    v.optional(configuredLocation('that token', { module: ROOT, label: DENY, pin: ROOT, deny: DENY })),
    "The token of this witness's root key, as in `token`. Only `init` and `join` open it: keep it offline otherwise.",
    ROOT,
  ),
  standbyFor: documented(
    v.optional(digest),
    'For a standby: the TUF key id of the root key of the witness whose log it may continue. `init --standby` writes it.',
    'have this standby take over another log. Clients accept only roots that follow from their own',
  ),
  operator: operatorListener,
  witnesses: documented(
    v.optional(v.list(otherWitness, 0, 16), []),
    'Cosigners to ask for cosignatures: `vkey`, `url` (submission prefix), `mirror` (true if it takes the entries too) and, in development, `authorityFile` (TLS authority).',
    'leave checkpoints without cosigners. Clients refuse those',
  ),
  measurements: documented(
    v.optional(v.list(digest, 0, 256)),
    'Measurements of the code that this witness admits. Without this list, it admits any code.',
    'admit code that this witness does not know. Everybody can see that in the log',
  ),
  attestationRoots: documented(
    v.optional(v.list(v.strictObject({ format: word, file: word }), 0, 16), []),
    "Vendors' roots, for attestations that are chains of X.509: `format`, as entries name it, and `file`, in PEM. For other formats the witness checks only that the attestation contains the key.",
    'pass off a software key as one in an HSM. Everybody can see it in the log, with its attestation',
  ),
  evidenceAuthorityFile: documented(
    v.optional(word),
    'For development: TLS authority of the hosts that serve evidence.',
    'serve evidence from another host. Its digest must match the one in the entry',
  ),
  evidenceInternal: documented(
    v.optional(v.boolean(), false),
    'For development: also fetch evidence from this machine and its network.',
    'have this witness tell the operator which addresses of its network answer',
  ),
  evidenceBytesMax: documented(
    v.optional(v.int(1, 10_000_000_000), 256_000_000),
    'Maximum size of all evidence of one entry, in bytes.',
    DENY,
  ),
  evidenceLimitMs: documented(
    v.optional(ms, 60_000),
    'Time limit for fetching all evidence of one entry.',
    DENY,
  ),
  cosigningLimitMs: documented(
    v.optional(ms, 10_000),
    'How long to wait for one cosigner.',
    'leave checkpoints without cosigners. Clients refuse those',
  ),
  cosignIntervalMs: documented(
    v.optional(ms, 6 * 3_600_000),
    'How often to renew the cosignatures, also those of cosigners. Clients require cosignatures from the last 14 days.',
    'let the cosignatures grow old. Clients then refuse to register recovery methods',
  ),
});

const config = v.strictObject({
  name: documented(
    keyName,
    'Name of the witness key in cosignatures: a URL without scheme.',
    'make this witness refuse to start, or make clients ignore its cosignatures',
  ),
  keys: v.optional(
    v.strictObject({
      witness: documented(
        v.optional(word, 'holdfast-witness'),
        'Label of the witness key in the token. A new key gets another label.',
        'make this witness refuse to start, because the roots name another key',
      ),
      log: documented(
        v.optional(word, 'holdfast-log'),
        'Label of the key of the log in the token. A new key gets another label.',
        'make this witness refuse to start, because the roots name another key',
      ),
      mlDsa: documented(
        v.optional(word),
        'Label of a secret in the token. With it the witness also cosigns with ML-DSA-44, and signs subtrees. That key is derived from the secret, and is in the memory of the witness. Read "ML-DSA-44 and subtrees" in docs/operate/witness.md first.',
        'make this witness refuse to start, or stop its cosignatures with ML-DSA-44',
      ),
    }),
    {},
  ),
  dataDir: documented(
    word,
    'Folder of the log and of the record of cosignatures. `setup` makes it.',
    'make this witness refuse to start. docs/operate/witness.md explains the risk of an older copy of the folder',
  ),
  token,
  public: publicListener,
  log: v.optional(log),
  witnessed: documented(
    v.optional(v.list(v.strictObject({ origin: v.optional(keyName), vkey }), 0, 256), []),
    'Other logs to cosign: `vkey` (type 0x01), and `origin` if the vkey has another name. While a log replaces its key, name both keys, and afterwards only the new one.',
    'have another log cosigned. A cosignature says only that this witness saw that log as append-only',
  ),
  watched: documented(
    v.optional(v.list(watched, 0, 256), []),
    'Witnesses with a standby, whose heartbeat to poll: `origin`, `witness` (the id of its root key), `url`, `intervalMs` and, after a takeover, `replacedBy`. `join` writes it.',
    'falsely attest that a witness is silent. Together with enough cosigners, the operator and the standby, that replaces a live witness',
  ),
  ...daemonKeys('the witness', { deny: DENY, see: 'see how the log grows, which is public' }),
});

export const configSchema = config;
export type Config = v.Output<typeof config> & {
  /**
   * The file that the configuration was read from. An installer leaves its installation record beside that file.
   */
  readonly file?: string;
};
export type LogConfig = NonNullable<Config['log']>;
/** The configuration as written in the file, before defaults are applied. */
export type ConfigFile = v.Input<typeof config>;

/** @throws `configuration` naming the file and the key */
export function readConfig(file: string): Config {
  const { value, at } = readConfiguration(file, config, [PROXY_COUNT]);
  const { token: hsm, public: listener, log: logConfig, ...rest } = value;
  return {
    ...rest,
    file,
    dataDir: at(rest.dataDir),
    token: locationAt(hsm, at),
    public: {
      ...listener,
      tlsCertificateFile: at(listener.tlsCertificateFile),
      ...(listener.tlsKeyFile && { tlsKeyFile: at(listener.tlsKeyFile) }),
      ...(listener.tlsToken && { tlsToken: locationAt(listener.tlsToken, at) }),
    },
    ...(logConfig && { log: withPaths(logConfig, at) }),
  };
}

function withPaths(logConfig: LogConfig, at: (path: string) => string): LogConfig {
  const { evidenceAuthorityFile, rootToken } = logConfig;
  return {
    ...logConfig,
    rootsDir: at(logConfig.rootsDir),
    ...(rootToken && { rootToken: locationAt(rootToken, at) }),
    witnesses: logConfig.witnesses.map((witness) => ({
      ...witness,
      ...(witness.authorityFile && { authorityFile: at(witness.authorityFile) }),
    })),
    attestationRoots: logConfig.attestationRoots.map((root) => ({ ...root, file: at(root.file) })),
    ...(evidenceAuthorityFile && { evidenceAuthorityFile: at(evidenceAuthorityFile) }),
  };
}
