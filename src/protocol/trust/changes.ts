/**
 * The changes that widen who can reach the secrets of a fleet in TPM custody (docs/spec/custody.md, "The gate").
 * Entries list them, the witness approves them, and hosts accept them when they have waited.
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
  // It widens nobody's reach. So the witness approves it, but it does not wait, and no entry lists it.
  v.strictObject({
    kind: v.literal('extra-start'),
    sealingKey: spareChange.entries.sealingKey,
    number: v.int(1),
  }),
  // This does not wait either, and is for fleets in any custody (docs/spec/restore.md).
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

/** Images have a member of their own, because hosts of release 0.4 look for them there. */
export function changesOf({
  waiting = [],
  proposed = [],
}: Pick<EntryFleet, 'waiting' | 'proposed'>): ListedChange[] {
  return [...waiting.map((image): ListedChange => ({ kind: 'image', image })), ...proposed];
}

export function changeIdsIn({ fleets }: Pick<FleetEntry, 'fleets'>): Id[] {
  return fleets.flatMap((fleet) => changesOf(fleet).map((change) => changeId(fleet.fleet.id, change)));
}

/** What a log's key signs before the text of its checkpoint. The second line is no number, so it is no checkpoint. */
export const headPrefix = (nonce: Id, change: Id): string =>
  `holdfast/head/v1\nnonce ${nonce}\nchange ${change}\n`;

/** The files of an image's folder from which `holdfast appliance build` makes it again. */
export const IMAGE_SOURCES = ['image.json', 'packages.lock', 'release.tar'] as const;

/** The `about` of such a file in an entry's evidence. */
export const imageEvidence = (image: Id, file: string): string => `${file} of the image ${image}`;

/** A host's position belongs to one log, an adoption is never forgotten, and only a takeover changes the witness. */
export function isNextPolicy(before: CustodyPolicy, next: CustodyPolicy): boolean {
  return (
    next.version > before.version &&
    next.origin === before.origin &&
    next.isAdopted === before.isAdopted &&
    next.successors?.join() === before.successors?.join()
  );
}

/** The policy once this standby is the witness. Hosts reach it without the gate, so its version stays. */
export function withSuccessor(policy: CustodyPolicy, successor: Id): CustodyPolicy {
  const { standby, successors = [], ...rest } = policy;
  if (successors.includes(successor)) return policy;
  return {
    ...rest,
    ...(standby && standby !== successor && { standby }),
    successors: [...successors, successor],
  };
}
