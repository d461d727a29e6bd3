/**
 * Parses a `root.json`: TUF root metadata (specification 1.0, sections 4.2.1 to 4.3) in OLPC canonical JSON,
 * with our member `holdfast` (docs/spec/transparency.md, "Roots"). This file checks the form and the rules of one
 * root. root-chain.ts decides whether it is active.
 *
 * Refused are: other encodings of the same JSON, key ids that do not fit their keys, a key in two places, a
 * threshold that the operator or the witness can reach alone, and roles that contradict `holdfast`. Unknown members
 * of TUF are ignored, as TUF demands, and the signatures cover them. An unknown member of `holdfast` refuses the
 * root.
 */

import { hexToBytes } from '@noble/hashes/utils.js';
import { canonicalize } from '@tufjs/canonical-json';
import { type Id, isId, toHex, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { escapeInvisible } from '../base/text/escape.ts';
import { hash } from '../statements/signed.ts';
import {
  COSIGNATURE_KEY,
  ML_DSA_COSIGNATURE_KEY,
  NOTE_KEY,
  parseVkey,
  VKEY_LENGTH_MAX,
  type Vkey,
  type VkeyType,
} from '../tlog/vkey.ts';
import type { Spread } from './spread.ts';

/** Enough for 32 cosigners with ML-DSA-44. */
export const ROOT_BYTES_MAX = 96 * 1024;

const id = v.custom<Id>(
  (value) => typeof value === 'string' && isId(value),
  'expected 64 lower-case hex digits',
);
const ids = v.pipe(v.array(id), v.minLength(1), v.maxLength(32));
const time = v.pipe(
  v.isoTime(),
  v.transform((text) => Date.parse(text)),
);
const vkey = v.text(400);
const role = v.looseObject({ keyids: ids, threshold: v.int(1, 32) });
const key = v.looseObject({
  keytype: v.literal('ed25519'),
  scheme: v.literal('ed25519'),
  keyval: v.looseObject({ public: id }),
});

const holdfast = v.strictObject({
  namespace: v.pipe(v.string(), v.regex(/^[\x20-\x7e]{1,255}$/)),
  sides: v.strictObject({ operator: ids, witness: ids }),
  release: v.strictObject({
    threshold: v.int(1, 32),
    keys: v.pipe(v.array(vkey), v.minLength(1), v.maxLength(32)),
  }),
  log: vkey,
  witness: vkey,
  operator: vkey,
  thirdParties: v.pipe(v.array(v.text(VKEY_LENGTH_MAX)), v.maxLength(32)),
});

export const cosignerUrls = v.list(v.object({ name: v.text(VKEY_LENGTH_MAX), url: v.text(255) }), 0, 32);

const metadata = v.strictObject({
  signatures: v.pipe(
    v.array(v.looseObject({ keyid: id, sig: v.pipe(v.string(), v.regex(/^[0-9a-f]{128}$/)) })),
    v.maxLength(128),
  ),
  signed: v.looseObject({
    _type: v.literal('root'),
    spec_version: v.pipe(v.string(), v.regex(/^1\.0(\.[0-9]{1,4})?$/)),
    version: v.int(1, 1_000_000),
    expires: time,
    consistent_snapshot: v.boolean(),
    keys: v.record(id, key),
    roles: v.looseObject({ root: role, timestamp: role, snapshot: role, targets: role }),
    holdfast,
    // Outside `holdfast`, because earlier releases refuse a root with an unknown member there.
    holdfast_spread: v.optional(v.string()),
    holdfast_custody: v.optional(ids),
    holdfast_cosigner_threshold: v.optional(v.int(1, 32)),
    holdfast_cosigner_urls: v.optional(cosignerUrls),
    holdfast_log_keeper: v.optional(v.string()),
  }),
});

type Signed = v.Output<typeof metadata>['signed'];

/** The keys of operator, witness, log and cosigners, as a `root.json` names them. */
export interface Root {
  readonly version: number;
  /** Milliseconds since 1970. */
  readonly expires: number;
  /** The namespace of all entries. */
  readonly namespace: string;
  /** The root keys of both sides, by TUF key id. `threshold` is how many of them must sign the next root. */
  readonly keys: ReadonlyMap<Id, Uint8Array>;
  readonly threshold: number;
  readonly sides: { readonly operator: readonly Id[]; readonly witness: readonly Id[] };
  readonly release: { readonly threshold: number; readonly keys: readonly Vkey[] };
  /** The name of this key is the log's origin. */
  readonly log: Vkey;
  readonly witness: Vkey;
  readonly operator: Vkey;
  readonly cosigners: readonly Vkey[];
  /** How many cosigners a registration needs: a majority. Without it, the client's policy alone decides. */
  readonly cosignerThreshold?: number;
  /** The cosigners' monitoring URL prefixes, where auditors can fetch the checkpoint that each cosigned last. */
  readonly cosignerUrls?: readonly { readonly name: string; readonly url: string }[];
  /** Whether the operator runs the log, and so has the witness's keys too. */
  readonly operatorRunsLog?: true;
  /**
   * The rule that no region, and optionally no operator, has t or more nodes of a fleet. With `regions`, one
   * organisation may run all of them.
   */
  readonly spread: Spread;
  /** If present, only these fleets may take registrations, and they must be in TPM custody. */
  readonly custody?: readonly Id[];
  /** The text as shipped. */
  readonly text: string;
  /** The signed bytes: the canonical JSON of `signed`. */
  readonly signedBytes: Uint8Array;
  readonly signatures: readonly { readonly keyId: Id; readonly signature: Uint8Array }[];
}

/** The TUF key id of an Ed25519 key: SHA-256 of the key's canonical JSON. */
export function tufKeyId(publicKey: Uint8Array): Id {
  return hash(utf8(canonicalize(tufKey(publicKey))));
}

export function tufKey(publicKey: Uint8Array) {
  return { keytype: 'ed25519', keyval: { public: toHex(publicKey) }, scheme: 'ed25519' };
}

/**
 * Parses a root. It checks the form but no signatures; `openRoots` does.
 * @param text with or without a final line feed
 * @returns the keys and thresholds that the root names, with its signatures
 * @throws `malformed` naming the wrong member; `too-large`
 * @example
 * const { namespace, version } = parseRoot(await readFile('root.json', 'utf8'));
 */
export function parseRoot(text: string): Root {
  const line = text.endsWith('\n') ? text.slice(0, -1) : text;
  if (line.length > ROOT_BYTES_MAX)
    fail('too-large', `a root has at most ${ROOT_BYTES_MAX} bytes`, { got: line.length });
  const value = readCanonical(line);
  const { signed, signatures } = v.decodeJson(metadata, value, 'root.json', 'the text');
  const { sides, release, log, witness, operator, thirdParties, namespace } = signed.holdfast;
  const cosigners = thirdParties.map((text) => vkeyOf(text, COSIGNATURE_KEY, ML_DSA_COSIGNATURE_KEY));
  const root: Root = {
    version: signed.version,
    expires: signed.expires,
    namespace,
    keys: new Map(signed.roles.root.keyids.map((keyId) => [keyId, keyOf(signed, keyId)])),
    threshold: signed.roles.root.threshold,
    sides,
    release: { threshold: release.threshold, keys: release.keys.map((key) => vkeyOf(key, NOTE_KEY)) },
    log: vkeyOf(log, NOTE_KEY),
    witness: vkeyOf(witness, COSIGNATURE_KEY),
    operator: vkeyOf(operator, COSIGNATURE_KEY),
    cosigners,
    ...(signed.holdfast_cosigner_threshold && { cosignerThreshold: signed.holdfast_cosigner_threshold }),
    ...(signed.holdfast_cosigner_urls && { cosignerUrls: signed.holdfast_cosigner_urls }),
    ...(signed.holdfast_log_keeper === 'operator' && { operatorRunsLog: true as const }),
    spread: signed.holdfast_spread === 'regions' ? 'regions' : 'regions-and-operators',
    ...(signed.holdfast_custody && { custody: signed.holdfast_custody }),
    text: line,
    signedBytes: utf8(canonicalize((value as { signed: unknown }).signed)),
    signatures: signatures.map(({ keyid, sig }) => ({ keyId: keyid, signature: hexToBytes(sig) })),
  };
  checkRules(root, signed);
  return root;
}

/**
 * Parses the root's JSON, and accepts only the canonical encoding. Otherwise one root could have two texts,
 * and one bundle two digests.
 */
function readCanonical(text: string): unknown {
  if (text !== text.trim())
    fail('malformed', 'root.json has a byte order mark, a blank line or CRLF around its one line');
  const value = v.parseJson(text, 'root.json');
  const canonical = isCanonical(value) && canonicalize(value) === text;
  return canonical ? value : fail('malformed', 'root.json is not in canonical form (canonical JSON)');
}

/** Maximum depth. A root has five levels. */
const DEPTH_MAX = 16;

/**
 * Whether `canonicalize` can handle the value. It throws other errors for fractions, and overflows the stack
 * if the value is too deep.
 */
function isCanonical(value: unknown, depth = 0): boolean {
  if (typeof value === 'number') return Number.isSafeInteger(value);
  if (typeof value !== 'object' || value === null) return true;
  return depth < DEPTH_MAX && Object.values(value).every((member) => isCanonical(member, depth + 1));
}

function keyOf({ keys }: Signed, keyId: Id): Uint8Array {
  const listed = keys[keyId];
  if (listed === undefined)
    return fail('malformed', 'root.json: a role names a key that is not listed', { keyId });
  const bytes = hexToBytes(listed.keyval.public);
  return tufKeyId(bytes) === keyId
    ? bytes
    : fail('malformed', 'root.json: a key id does not match its key', { keyId });
}

function vkeyOf(text: string, ...types: readonly VkeyType[]): Vkey {
  const read = parseVkey(text);
  // A cosigner chooses its own name, and `holdfast log policy` must print it unchanged.
  if (escapeInvisible(read.name) !== read.name)
    fail('malformed', 'root.json: a name has control or format characters', { name: read.name });
  const expected = types.map((type) => `0x0${type}`).join(' or ');
  return types.includes(read.type)
    ? read
    : fail('malformed', `root.json: expected a vkey of type ${expected}`, { name: read.name });
}

function checkRules(root: Root, signed: Signed): void {
  const { keys, threshold, sides, release } = root;
  const cosigners = root.cosigners;
  const both = [...sides.operator, ...sides.witness];
  if (
    both.length !== keys.size ||
    !both.every((keyId) => keys.has(keyId)) ||
    new Set(both).size !== both.length
  )
    fail('malformed', 'root.json: the two sides are not exactly the keys of the role root');
  // The threshold must need both the operator and the witness, so that neither can replace the other's keys alone.
  if (threshold <= Math.max(sides.operator.length, sides.witness.length) || threshold > keys.size)
    fail(
      'malformed',
      'root.json: the threshold must exceed the number of keys of each side, and not exceed the total',
      {
        threshold,
        operator: sides.operator.length,
        witness: sides.witness.length,
      },
    );
  if (release.threshold > release.keys.length)
    fail('malformed', 'root.json: the release threshold cannot be reached');
  // The threshold must be a majority. Otherwise two disjoint groups of cosigners could each cosign a
  // different history.
  const { cosignerThreshold: needed } = root;
  if (needed !== undefined && (2 * needed <= cosigners.length || needed > cosigners.length))
    fail(
      'malformed',
      'root.json: the threshold of cosigners must be a majority, and not exceed their number',
    );
  // Refuse a key that is listed twice: a signature for one purpose must not count for another.
  const vkeys = [...release.keys, root.log, root.witness, root.operator, ...cosigners];
  const all = [...keys.values(), ...vkeys.map((vkey) => vkey.key)].map(toHex);
  if (new Set(all).size !== all.length) fail('malformed', 'root.json: the same key is listed twice');
  // A signature line names its key by name and id, so two keys must not share both.
  if (new Set(vkeys.map((vkey) => `${vkey.name} ${vkey.keyId}`)).size !== vkeys.length)
    fail('malformed', 'root.json: two keys have one name and id');
  // Refuse two cosigners with the same name. Clients count keys, and a cosigner with one key of each type
  // must not count twice.
  if (new Set(cosigners.map(({ name }) => name)).size !== cosigners.length)
    fail('malformed', 'root.json: two cosigners have the same name: list one key of each');
  checkRoles(signed, release, keys);
}

/** Other TUF clients read the entry-signing keys from the roles, so these must agree with `holdfast`. */
function checkRoles({ roles, keys: listed }: Signed, release: Root['release'], rootKeys: Root['keys']): void {
  const expected = release.keys.map((key) => tufKeyId(key.key)).sort();
  for (const name of ['timestamp', 'snapshot', 'targets'] as const) {
    const { keyids, threshold } = roles[name];
    if (threshold !== release.threshold || [...keyids].sort().join() !== expected.join())
      fail('malformed', `root.json: the role ${name} must name the entry-signing keys and their threshold`);
  }
  const named = new Set([...expected, ...rootKeys.keys()]);
  if (
    Object.keys(listed).length !== named.size ||
    !Object.keys(listed).every((keyId) => named.has(keyId as Id))
  )
    fail('malformed', 'root.json: keys: expected exactly the keys that the roles name');
}
