/**
 * Stores a slot's record as two JSON texts. `proof` holds the parts that others can verify, and catch-up sends it
 * unchanged. `own` is for this member only. They are separate, so that peers do not get a record again if its proof did
 * not change.
 */

import { fail } from '../../protocol/base/errors.ts';
import * as z from '../../protocol/base/schema.ts';
import { history } from '../../protocol/codec/events.ts';
import { id, place, point, proof, proofParts, signedStatement } from '../../protocol/codec/values.ts';
import type { Announcement, Proof, SlotRecord } from '../../protocol/quorum/record.ts';
import type { Place } from '../../protocol/registration/slot.ts';

export interface Row {
  readonly proof: string;
  readonly own: string;
}

const u32 = z.int().check(z.minimum(0), z.maximum(0xffff_ffff));
const timeMs = z.int().check(z.minimum(0));

const waited = z.strictObject({
  passedMs: timeMs,
  noted: z.strictObject({ wallMs: z.int(), run: z.string().check(z.maxLength(64)), steadyMs: timeMs }),
});
const announcement: z.ZodMiniType<Announcement, unknown> = z.strictObject({
  digest: id,
  generation: u32,
  waited,
  objectors: z.exactOptional(id),
});

type Own = Omit<SlotRecord, keyof Proof>;

const own = z.strictObject({
  place,
  registerVote: z.exactOptional(signedStatement),
  votedOwner: z.exactOptional(point),
  heirs: z.exactOptional(z.strictObject({ owners: z.array(point), waited })),
  attemptVote: z.exactOptional(signedStatement),
  activationAck: z.exactOptional(signedStatement),
  lockStatement: z.exactOptional(signedStatement),
  grace: z.exactOptional(waited),
  erased: z.exactOptional(z.boolean()),
  announcements: z.exactOptional(z.array(announcement)),
  freeing: z.exactOptional(z.strictObject({ digest: id, waited, for: z.exactOptional(id) })),
  raised: z.exactOptional(z.strictObject({ entry: u32, generation: u32, tried: u32, skipped: u32 })),
  passkey: z.exactOptional(z.strictObject({ element: id, signCount: u32, used: u32, copied: u32 })),
  history: z.exactOptional(history),
});

const PROOF_PARTS: ReadonlySet<string> = new Set<keyof Proof>(['standing', 'attempt', 'confirmation', 'lock', 'cancels']);

/** Caches the JSON of each part. A conversation saves a record three times, and most parts stay the same. */
const spelled = new WeakMap<object, string>();

export function encodeRow(record: SlotRecord): Row {
  return { proof: spell(proofParts, record), own: spell(own.shape, record) };
}

/** Writes the parts in the order of the schema, so that equal parts give equal texts. */
function spell(shape: Readonly<Record<string, z.ZodMiniType>>, record: SlotRecord): string {
  const parts = Object.entries(shape).flatMap(([name, type]) => {
    const value = record[name as keyof SlotRecord];
    return value === undefined ? [] : `"${name}":${typeof value === 'object' ? spellPart(type, value) : JSON.stringify(value)}`;
  });
  return `{${parts.join()}}`;
}

function spellPart(type: z.ZodMiniType, part: object): string {
  const known = spelled.get(part);
  if (known !== undefined) return known;
  const text = JSON.stringify(z.encode(type, part));
  spelled.set(part, text);
  return text;
}

/** Returns the parts that other members may see. */
export function proofOf(record: SlotRecord): Proof {
  return Object.fromEntries(Object.entries(record).filter(([name]) => PROOF_PARTS.has(name))) as Proof;
}

/** @throws `malformed` */
export function decodeRow(row: Row): SlotRecord {
  return { ...decodeProof(row.proof), ...read(own as unknown as z.ZodMiniType<Own, unknown>, row.own) };
}

const placed = z.object({ place });

/** Returns only the place of the slot, and is much faster than `decodeRow`. @throws `malformed` */
export function placeIn(text: string): Place {
  return read(placed, text).place;
}

/** @throws `malformed` */
export function decodeProof(text: string): Proof {
  return read(proof, text);
}

function read<T>(codec: z.ZodMiniType<T, unknown>, text: string): T {
  try {
    return z.decode(codec, JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof z.core.$ZodError)
      return fail('malformed', 'the stored text does not parse', {}, error);
    throw error;
  }
}
