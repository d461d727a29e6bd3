/**
 * The changes that give more parties access to the secrets of a fleet in TPM custody (docs/spec/custody.md,
 * "The gate"). Entries list them, the witness approves them, and hosts accept them after a waiting time.
 */
import { canonicalize } from '@tufjs/canonical-json';
import { type Id, utf8 } from '../base/bytes.ts';
import * as v from '../base/schema.ts';
import type { EntryFleet, FleetEntry } from '../fleet/entry.ts';
import {
  type custodyPolicy,
  firmwareChange,
  id,
  policyChange,
  restored,
  spareChange,
} from '../fleet/entry-fields.ts';
import { hash } from '../statements/signed.ts';

const changeSchema = v.variant('kind', [
  v.strictObject({ kind: v.literal('image'), image: id }),
  spareChange,
  policyChange,
  firmwareChange,
  // An extra start gives nobody more access. So the witness approves it, but it does not wait, and no entry
  // lists it.
  v.strictObject({
    kind: v.literal('extra-start'),
    sealingKey: spareChange.entries.sealingKey,
    number: v.int(1),
  }),
  // A restore has no waiting time either, and also applies to fleets outside TPM custody
  // (docs/spec/restore.md).
  v.strictObject({ kind: v.literal('restore'), snapshot: id, tokens: restored.entries.tokens }),
]);
export type Change = v.Output<typeof changeSchema>;
type ListedChange = Exclude<Change, { kind: 'extra-start' | 'restore' }>;
export type FirmwareChange = v.Output<typeof firmwareChange>;
export type SpareChange = v.Output<typeof spareChange>;
export type CustodyPolicy = v.Output<typeof custodyPolicy>;

/** The file that an operator sends the witness, for `holdfast witness approve`. */
export const proposalsSchema = v.list(v.strictObject({ fleet: id, change: changeSchema }), 0, 256);
export type Proposal = v.Output<typeof proposalsSchema>[number];

const digestOf = (value: object): Id => hash(utf8(canonicalize(value)));

export const changeId = (fleet: Id, change: Change): Id => digestOf({ fleet, change });
export const policyDigest = (policy: CustodyPolicy): Id => digestOf(policy);

/**
 * Returns all changes that a fleet lists. Images are in a separate field, `waiting`, where signed entries have
 * always had them.
 */
export function changesOf({
  waiting = [],
  proposed = [],
}: Pick<EntryFleet, 'waiting' | 'proposed'>): ListedChange[] {
  return [...waiting.map((image): ListedChange => ({ kind: 'image', image })), ...proposed];
}

export function changeIdsIn({ fleets }: Pick<FleetEntry, 'fleets'>): Id[] {
  return fleets.flatMap((fleet) => changesOf(fleet).map((change) => changeId(fleet.fleet.id, change)));
}

/**
 * Returns the prefix that a log's key signs together with its checkpoint. The second line is not a number, so
 * the signed text cannot pass for a checkpoint.
 */
export const headPrefix = (nonce: Id, change: Id): string =>
  `holdfast/head/v1\nnonce ${nonce}\nchange ${change}\n`;

/** The files from which `holdfast appliance build` can reproduce an image. */
export const IMAGE_SOURCES = ['image.json', 'packages.lock', 'release.tar'] as const;

/** Returns the `about` label of one of the `IMAGE_SOURCES` in an entry's evidence. */
export const imageEvidence = (image: Id, file: string): string => `${file} of the image ${image}`;

/**
 * Whether `next` may replace `before`. The version must rise, and three things must stay: the log, because a
 * host's position belongs to one log; `isAdopted`; and the witness, which only a takeover changes.
 */
export function isNextPolicy(before: CustodyPolicy, next: CustodyPolicy): boolean {
  return (
    next.version > before.version &&
    next.origin === before.origin &&
    next.isAdopted === before.isAdopted &&
    next.successors?.join() === before.successors?.join()
  );
}

/**
 * Returns the policy after this standby has become the witness. Hosts adopt it without the usual approval and
 * waiting time, so the version stays the same.
 */
export function withSuccessor(policy: CustodyPolicy, successor: Id): CustodyPolicy {
  const { standby, successors = [], ...rest } = policy;
  if (successors.includes(successor)) return policy;
  return {
    ...rest,
    ...(standby && standby !== successor && { standby }),
    successors: [...successors, successor],
  };
}
