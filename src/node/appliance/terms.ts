/**
 * What a token in the custody of a TPM is bound to for good, and when an upgrade may pass its PIN on
 * (docs/spec/node.md, "Custody"). Pure.
 */
import { fail, fromBase64url, type Id, utf8 } from '#protocol/base';
import { hash, parseEntry, verifyP256 } from '#protocol/formats';
import { cosignatureTime } from '#protocol/publishing';
import * as v from '#protocol/schema';
import {
  openCheckpoint,
  openRoot,
  parseBundle,
  parseProof,
  type Root,
  requireTrusted,
  tufKeyId,
  type Vkey,
  verifyBundle,
} from '#protocol/trust';
import { type Settings, withoutHosts } from './settings.ts';

export const termsSchema = v.strictObject({
  /** The line of the fleet's first entry, `withoutHosts`. */
  entry: v.string(),
  /** In base64url. Any root counts that the witness has signed with it. */
  witnessRootKey: v.string(),
  releaseKey: v.string(),
  /** The SHA-256 of each root certificate under which the TPM of a spare may be. */
  makers: v.array(v.string()),
  waitSeconds: v.int(0),
});
export type Terms = v.Output<typeof termsSchema>;

export const digestOf = ({ entry, witnessRootKey, releaseKey, makers, waitSeconds }: Terms): Id =>
  hash(utf8(JSON.stringify([entry, witnessRootKey, releaseKey, makers, waitSeconds])));

/** No side reaches a root's threshold alone, so the only key of the witness's side has signed. */
function requireWitnessed(text: string, { witnessRootKey }: Terms): Root {
  const root = openRoot(text.trim());
  return root.sides.witness.join() === tufKeyId(fromBase64url(witnessRootKey))
    ? root
    : fail('not-allowed', 'the root is not signed by the witness to which this token is bound');
}

/** @throws `not-allowed` if the node would believe others than the terms name */
export function requireWithin({ files, config, entry }: Settings, terms: Terms): void {
  const { rootFile, thirdParties = 1 } =
    config.transparency ??
    fail('not-allowed', 'the custody of a TPM needs a logged fleet: holdfast deploy root');
  requireWitnessed(files[rootFile] ?? '', terms);
  if (thirdParties < 1)
    fail('not-allowed', 'the custody of a TPM needs a third party: transparency.thirdParties');
  if (withoutHosts(entry) !== terms.entry) fail('not-allowed', 'this token is bound to another fleet entry');
}

/** Two bundles of one entry, and the first root. */
export const waitedSchema = v.strictObject({ root: v.string(), first: v.string(), last: v.string() });

/**
 * Checks that an entry which calls the image waiting was the newest of the log for the whole time. Only the clocks
 * of the witness and of a third party count, each compared with itself.
 * @throws `release-refused`, `untrusted-bundle`, `not-allowed`
 */
export function requireWaited(
  image: Id,
  { root, first, last }: v.Output<typeof waitedSchema>,
  terms: Terms,
): void {
  const [own = fail('alarm', 'an entry without a fleet')] = parseEntry(terms.entry).fleets;
  const { fleet, roots, bundle } = requireTrusted(
    verifyBundle(last, {
      roots: requireWitnessed(root, terms).text,
      policy: { thirdParties: 1, allowSimulated: true },
      // No check that a recovery needs reads it.
      nowMs: 0,
      purpose: { kind: 'recover', fleet: own.fleet.id },
      verify: verifyP256,
    }),
  );
  if (!fleet.waiting?.includes(image))
    fail('release-refused', 'the entry does not list this image as waiting');
  const proof = parseProof(bundle.proof);
  const before = openCheckpoint(parseProof(parseBundle(first).proof).checkpoint, roots.log);
  const after = openCheckpoint(proof.checkpoint, roots.log);
  // Attack: the operator lists the image for a minute, so that `verify` hardly ever shows it.
  if (before.note.text !== after.note.text || proof.index !== after.size - 1)
    fail('release-refused', 'the entry was not the newest of the log in both bundles');
  const waitedFor = (cosigner: Vkey): number =>
    (cosignatureTime(after.note, cosigner) ?? 0) - (cosignatureTime(before.note, cosigner) ?? Infinity);
  const seconds = Math.max(
    0,
    Math.min(waitedFor(roots.witness), Math.max(...roots.thirdParties.map(waitedFor))),
  );
  if (seconds < terms.waitSeconds)
    fail(
      'release-refused',
      'the image has not waited long enough in the log: later, run "holdfast operator refresh"',
      {
        hoursLeft: Math.ceil((terms.waitSeconds - seconds) / 3600),
      },
    );
}
