/**
 * The operator's configuration for `holdfast operator publish`, `refresh` and `retire`: one JSON file. Paths are
 * relative to the file's folder. It names tokens and files, and contains no secret. Each key's documentation states
 * the worst that an attacker who controls that setting can do. docs/reference/operator-configuration.md is
 * generated from this file, and a test compares them.
 */

import { configuredLocation, locationAt, ONE_SOURCE, oneSource } from '#hsm/config';
import { documented, type OldKey, readConfiguration, word } from '#platform/system';
import { firmwareChange, proposedChange } from '#protocol/attestation';
import { isId, toId } from '#protocol/base';
import { custodyPolicy } from '#protocol/fleet';
import * as v from '#protocol/schema';

/** The longest validity of a fleet entry that a witness admits, in days. */
export const VALID_DAYS_MAX = 400;

const id = v.pipe(v.string(), v.check(isId, 'expected 64 lower-case hex digits'), v.transform(toId));
const https = v.httpsUrl(255);

const DENY = 'keep this operator from publishing';
const COUNTERSIGN = 'countersign as this operator. Clients accept nothing without the witness and a cosigner';
const ENTRY =
  'put false statements into an entry. The nodes sign only what is true of them, and the witness checks the rest';

const location = configuredLocation('that token', { module: ENTRY, label: DENY, pin: ENTRY, deny: DENY });

const releaseToken = v.pipe(
  v.strictObject({ ...location.entries, key: v.optional(word, 'holdfast-release') }),
  v.forward(
    v.check((token) => oneSource(token), ONE_SOURCE),
    ['pin'],
  ),
);

/** A retired host's proof that it destroyed its keys: its signature over `node/destroyed`. */
export const destroyedToken = v.strictObject({ node: id, incarnation: v.int(0), signature: word });
export type DestroyedToken = v.Output<typeof destroyedToken>;

const fleet = v.strictObject({
  transcript: word,
  measurements: v.optional(v.list(v.strictObject({ digest: id, rebuild: word }), 0, 16), []),
  evidence: v.optional(v.list(v.strictObject({ about: word, url: v.url(255), file: word }), 0, 64), []),
  attestations: v.optional(v.list(v.strictObject({ format: word, url: v.url(255), file: word }), 0, 128), []),
  state: v.optional(v.picklist(['retiring', 'retired'])),
  urls: v.optional(v.dictionary(v.string(), https)),
  weight: v.optional(v.int(0, 100)),
  successions: v.optional(v.array(word), []),
  hosts: v.optional(word),
  custody: v.optional(v.array(word), []),
  waiting: v.optional(v.list(id, 0, 16), []),
  proposed: v.optional(v.list(proposedChange, 0, 16)),
  policy: v.optional(custodyPolicy),
  firmwares: v.optional(v.array(firmwareChange)),
  destroyed: v.optional(v.array(destroyedToken)),
});

const config = v.strictObject({
  stateDir: documented(
    word,
    "Folder in which the operator's commands record the entries that they submitted, and the states of the log that they saw. Keep a copy.",
    "make this operator countersign somebody else's entry as its own",
  ),
  rootsDir: documented(
    word,
    'Folder with `<version>.root.json`, from the first root, which clients pin, to the newest.',
    DENY,
  ),
  token: configuredLocation("the token with the operator's cosigning key (`holdfast-operator`)", {
    module: `run code in this command, and so ${COUNTERSIGN}`,
    label: DENY,
    pin: `with the token: ${COUNTERSIGN}`,
    deny: DENY,
  }),
  release: documented(
    v.list(releaseToken, 1, 16),
    'Tokens with entry-signing keys. Each has the keys of `token`, and the label of its signing key in `key`. The command uses as many as the roots require.',
    'with the tokens: sign entries. The nodes and the witness still check them',
  ),
  tls: v.pipe(
    v.strictObject({
      certificateFile: documented(
        word,
        'TLS certificate (PEM) for the TLS key by which the witness recognises this operator.',
        DENY,
      ),
      keyFile: documented(
        v.optional(word),
        'PEM of that TLS key.',
        'have the witness check any entry, and submit those that the entry-signing keys signed',
      ),
      token: documented(
        v.optional(location),
        'In place of `keyFile`: a token, as in `token`, that holds only the TLS key (`holdfast-tls`).',
        'as `tls.keyFile`',
      ),
    }),
    v.check(
      (tls) => (tls.keyFile === undefined) !== (tls.token === undefined),
      'expected either keyFile or token',
    ),
  ),
  witness: v.strictObject({
    url: documented(
      https,
      'Address at which to read the log.',
      `${DENY}. The command notices a log that is not the one it saw before`,
    ),
    operatorUrl: documented(https, "Address of the witness's listener for its operator.", DENY),
    authorityFile: documented(
      v.optional(word),
      'TLS authority of `url` and `operatorUrl`, if the system does not know it.',
      DENY,
    ),
  }),
  nodesAuthorityFile: documented(
    v.optional(word),
    "TLS authority of the nodes' addresses, if the system does not know it.",
    DENY,
  ),
  minCosigners: documented(
    v.optional(v.int(0, 16), 1),
    'How many cosigners must sign before a bundle goes to the nodes. Use the number that clients require.',
    'hand out a bundle that clients refuse',
  ),
  sharedLog: documented(
    v.optional(v.boolean(), false),
    "Whether another machine publishes with the same keys. The commands then take an entry as their own if the operator's key has countersigned it, and print a warning.",
    'make this operator adopt the entry of a thief who has all publishing keys, instead of raising an alarm',
  ),
  keepRunningReleases: documented(
    v.optional(v.boolean(), false),
    'Whether a new entry keeps each measurement of the previous entry until all nodes have signed that they run other code.',
    'keep an old release permitted while a node runs it or is silent. Everybody can see that in the log',
  ),
  validDays: documented(v.optional(v.int(1, VALID_DAYS_MAX), 180), 'How long an entry is valid.', ENTRY),
  fleets: documented(
    v.list(fleet, 1, 32),
    'The fleets. `transcript` is the file of the ceremony that made the fleet: the keys come only from there. `measurements` (`digest`, `rebuild`) name the code that the fleet may run. ' +
      '`evidence` names files (`about`, `file`) and where they are published (`url`). `weight` says how many new accounts the fleet takes, in proportion to the others: 0 to 100, by default 1. ' +
      '`state` makes `publish` list the fleet as `retiring` or `retired`, which cannot be undone. `urls` has the addresses of nodes that have moved, by name. ' +
      "`attestations` names the vendors' attestations of sealing keys in hardware, also of spares (`format`, `file`), and where they are published (`url`). " +
      '`successions` lists the transcripts of all ceremonies that certified a spare, or let one take over. `hosts` is the transcript of the last `enrol-host` ceremony. ' +
      '`custody` lists the transcripts of the ceremonies that gave tokens to TPMs. `waiting` lists the measurements of the images that may get the PINs of those tokens. ' +
      '`holdfast deploy` writes the sealed `policy`, the changes that are `proposed`, the `firmwares` of updated hosts, and the proofs of hosts that are `destroyed`.',
    ENTRY,
  ),
  cosignaturesLimitMs: documented(
    v.optional(v.int(1, 3_600_000), 60_000),
    "How long to wait for other cosignatures after the operator's own.",
    DENY,
  ),
});

export const operatorConfigSchema = config;
export const OLD_OPERATOR_KEYS: readonly OldKey[] = [{ path: 'thirdParties', successor: 'minCosigners' }];
export type OperatorConfig = v.Output<typeof config>;
/** The configuration as the operator writes it. */
export type OperatorConfigFile = v.Input<typeof config>;

/**
 * Reads and validates the operator's configuration.
 * @throws `configuration` naming the file and the key
 */
export function readOperatorConfig(file: string): OperatorConfig {
  const { value, at } = readConfiguration(file, config, OLD_OPERATOR_KEYS);
  const { token: hsm, release, tls, witness, nodesAuthorityFile, fleets, ...rest } = value;
  return {
    ...rest,
    stateDir: at(rest.stateDir),
    rootsDir: at(rest.rootsDir),
    token: locationAt(hsm, at),
    release: release.map((token) => locationAt(token, at)),
    tls: {
      certificateFile: at(tls.certificateFile),
      ...(tls.keyFile && { keyFile: at(tls.keyFile) }),
      ...(tls.token && { token: locationAt(tls.token, at) }),
    },
    witness: { ...witness, ...(witness.authorityFile && { authorityFile: at(witness.authorityFile) }) },
    ...(nodesAuthorityFile && { nodesAuthorityFile: at(nodesAuthorityFile) }),
    fleets: fleets.map((fleet) => ({
      ...fleet,
      transcript: at(fleet.transcript),
      successions: fleet.successions.map(at),
      custody: fleet.custody.map(at),
      ...(fleet.hosts && { hosts: at(fleet.hosts) }),
      attestations: fleet.attestations.map((item) => ({ ...item, file: at(item.file) })),
      evidence: fleet.evidence.map((item) => ({ ...item, file: at(item.file) })),
    })),
  };
}
