/**
 * The standby witness that a root names, and the root by which it takes over (docs/spec/standby.md). Clients load
 * none of this: for them a takeover is an ordinary next root.
 */
import { hexToBytes } from '@noble/hashes/utils.js';
import { canonicalize } from '@tufjs/canonical-json';
import { equalBytes, fromBase64url, type Id, toHex } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { verifyEd25519 } from '../tlog/ed25519.ts';
import type { SignBytes } from '../tlog/vkey.ts';
import { parseRoot, type Root, tufKey, tufKeyId } from './root.ts';

export const standbyWitnessSchema = v.strictObject({
  /** Ed25519, in base64url. */
  rootKey: v.pipe(v.string(), v.regex(/^[\w-]{43}$/)),
  /** The vkeys that take the place of the root's `log` and `witness`. */
  log: v.text(400),
  witness: v.text(400),
  /** How many of the root's cosigners must attest that the witness sent no heartbeat for `silenceSeconds`. */
  threshold: v.int(1, 32),
  silenceSeconds: v.int(1),
});
export type StandbyWitness = v.Output<typeof standbyWitnessSchema>;

const members = v.object({
  signed: v.object({ holdfast_standby: v.optional(standbyWitnessSchema) }),
  signatures: v.array(
    v.object({ holdfast_takeover: v.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{128}$/))) }),
  ),
});
const membersOf = ({ text }: Root): v.Output<typeof members> =>
  v.decodeJson(members, JSON.parse(text), 'root.json');

/** @throws `malformed` */
export const standbyWitnessOf = (root: Root): StandbyWitness | undefined =>
  membersOf(root).signed.holdfast_standby;

export const requireStandbyWitness = (root: Root): StandbyWitness =>
  standbyWitnessOf(root) ?? fail('missing', `root ${root.version} names no standby witness`);

/** Returns the id of a witness: the TUF key id of its root key. */
export const rootKeyId = ({ rootKey }: { readonly rootKey: string }): Id => tufKeyId(fromBase64url(rootKey));

/**
 * Whether this key is the root's only witness key. If so, it has signed any valid root, because neither side
 * reaches the threshold alone.
 */
export const hasWitness = ({ sides }: Root, witness: Id): boolean => sides.witness.join() === witness;

/** @throws `malformed` unless the witness has exactly one root key */
export function witnessIdOf({ sides }: Root): Id {
  const [only, ...more] = sides.witness;
  return only !== undefined && more.length === 0
    ? only
    : fail('malformed', 'root.json: a witness with a standby has exactly one root key');
}

/**
 * The next version of `root`, with the standby in the witness's place and no signatures. It edits the JSON, so that
 * every release derives the same bytes.
 * @throws `malformed` if the standby could not continue this log; `missing`
 */
export function draftTakeover(root: Root): Root {
  const standby = requireStandbyWitness(root);
  const standbyId = rootKeyId(standby);
  if (root.keys.has(standbyId)) fail('malformed', "root.json: the standby's root key is on a side already");
  if (standby.threshold > root.cosigners.length)
    fail('malformed', "root.json: the standby's threshold exceeds the number of cosigners");

  const { holdfast_standby: _, ...signed } = JSON.parse(root.text).signed;
  const { [witnessIdOf(root)]: __, ...keys } = signed.keys;
  signed.version += 1;
  signed.keys = { ...keys, [standbyId]: tufKey(fromBase64url(standby.rootKey)) };
  signed.roles.root.keyids = [...root.sides.operator, standbyId];
  signed.holdfast.sides.witness = [standbyId];
  signed.holdfast.log = standby.log;
  signed.holdfast.witness = standby.witness;
  const next = parseRoot(canonicalize({ signatures: [], signed }));
  if (next.log.name !== root.log.name) fail('malformed', "root.json: the standby's log has another origin");
  if (equalBytes(next.log.key, root.log.key))
    fail('malformed', "root.json: the standby's log has the witness's key");
  return next;
}

export const isTakeoverOf = (before: Root, next: Root): boolean =>
  standbyWitnessOf(before) !== undefined && equalBytes(draftTakeover(before).signedBytes, next.signedBytes);

/**
 * Adds the witness's signature. If the root names a standby, the witness also signs the takeover in advance. That
 * signature travels in the root's text, so that it cannot be lost with the witness.
 * @returns the text of the root
 */
export async function signAsWitness(root: Root, sign: SignBytes): Promise<string> {
  const { signed, signatures } = JSON.parse(root.text);
  const signature = {
    keyid: witnessIdOf(root),
    sig: toHex(await sign(root.signedBytes)),
    ...(standbyWitnessOf(root) && { holdfast_takeover: toHex(await sign(draftTakeover(root).signedBytes)) }),
  };
  return canonicalize({ signed, signatures: [...signatures, signature] });
}

/**
 * The takeover with the witness's advance signature. It still needs those of the operator and the standby.
 * @throws `not-signed` if the root lacks that signature; as `draftTakeover`
 */
export function takeoverOf(root: Root): Root {
  const draft = draftTakeover(root);
  const keyid = witnessIdOf(root);
  const key = root.keys.get(keyid) ?? fail('alarm', 'a side with a key that the root lacks');
  const sig =
    membersOf(root)
      .signatures.flatMap(({ holdfast_takeover }) => holdfast_takeover ?? [])
      .find((takeover) => verifyEd25519(key, draft.signedBytes, hexToBytes(takeover))) ??
    fail('not-signed', `root ${root.version} names a standby, but the witness has not signed its takeover`);
  return parseRoot(canonicalize({ ...JSON.parse(draft.text), signatures: [{ keyid, sig }] }));
}
