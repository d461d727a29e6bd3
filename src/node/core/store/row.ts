/**
 * Stores a slot's record as two JSON texts. `proof` holds the parts that others can verify, and catch-up
 * sends it unchanged. `own` is for this member only. They are separate, so that peers do not get a record
 * again if its proof did not change.
 */

import {
  encodeJson,
  encodeText,
  history,
  id,
  place,
  point,
  proof,
  proofParts,
  signedStatement,
  slotEvent,
  votes,
  WIRE_NAMES,
} from '#protocol/api';
import { fail } from '#protocol/base';
import type { Announcement, Proof, SlotRecord } from '#protocol/member';
import type { SlotAddress } from '#protocol/registration';
import * as v from '#protocol/schema';

export interface Row {
  readonly proof: string;
  readonly own: string;
}

const u32 = v.int(0, 0xffff_ffff);
const timeMs = v.int(0);

const waited = v.strictObject({
  passedMs: timeMs,
  noted: v.strictObject({ wallMs: v.int(), run: v.text(64), steadyMs: timeMs }),
});
const announcement: v.Schema<Announcement> = v.strictObject({
  digest: id,
  generation: u32,
  waited,
  objectors: v.exactOptional(id),
  waitMs: v.exactOptional(v.int()),
});

type Own = Omit<SlotRecord, keyof Proof>;

const own = v.strictObject({
  place,
  registerVote: v.exactOptional(signedStatement),
  votedOwner: v.exactOptional(point),
  heirs: v.exactOptional(v.strictObject({ owners: v.array(point), waited })),
  attemptVote: v.exactOptional(signedStatement),
  shown: v.exactOptional(votes),
  activationAck: v.exactOptional(signedStatement),
  lockStatement: v.exactOptional(signedStatement),
  grace: v.exactOptional(waited),
  erased: v.exactOptional(v.boolean()),
  announcements: v.exactOptional(v.array(announcement)),
  freeing: v.exactOptional(v.strictObject({ digest: id, waited, for: v.exactOptional(id) })),
  raised: v.exactOptional(v.strictObject({ entry: u32, generation: u32, tried: u32, skipped: u32 })),
  guessDelay: v.exactOptional(v.strictObject({ generation: u32, tried: u32, waited })),
  passkey: v.exactOptional(v.strictObject({ element: id, signCount: u32, used: u32, copied: u32 })),
  history: v.exactOptional(history),
});
const ownRecord = v.renamed(WIRE_NAMES, own) as unknown as v.Schema<Own>;

/** The name of a part in a `SlotRecord`, by its name in a row, if they differ. */
const RECORD_NAMES: Readonly<Record<string, string>> = WIRE_NAMES;

const PROOF_PARTS: ReadonlySet<string> = new Set<keyof Proof>([
  'activeRegistration',
  'attempt',
  'confirmation',
  'lock',
  'cancels',
  'copies',
]);

/** The parts that a guess changes. */
const guessParts = {
  attempt: proofParts.attempt,
  confirmation: proofParts.confirmation,
  attemptVote: own.entries.attemptVote,
  history: own.entries.history,
};
const guesses = v.strictObject(guessParts);

export const encodeGuesses = (record: SlotRecord): string => encodeParts(guessParts, record);

/** @throws `malformed` */
export const decodeGuesses = (text: string): Partial<SlotRecord> => read(guesses, text);

/** Whether `record` differs from `before` only in parts that guesses replace. It compares by identity. */
export function differsOnlyInGuesses(before: SlotRecord, record: SlotRecord): boolean {
  const names = Object.keys({ ...before, ...record }) as (keyof SlotRecord)[];
  return names.every(
    (name) => before[name] === record[name] || (name in guessParts && record[name] !== undefined),
  );
}

/**
 * Caches the JSON of each part. One exchange with a client saves a record three times, and most parts stay
 * the same.
 */
const encodedParts = new WeakMap<object, string>();

export function encodeRow(record: SlotRecord): Row {
  return { proof: encodeProof(record), own: encodeParts(own.entries, record) };
}

const encodeProof = (parts: Proof): string => encodeParts(proofParts, parts);

/**
 * Encodes a proof for hashing, with the same text as in a row. The text is never parsed, so its parts are not
 * validated again.
 */
export const proofText = (parts: Proof): string =>
  encodeParts(proofParts, parts, (type, part) => encodedParts.get(part) ?? encodeText(type, part));

/** Writes the parts in the order of the schema, so that equal parts give equal texts. */
function encodeParts(
  shape: Readonly<Record<string, v.Schema>>,
  record: Partial<SlotRecord>,
  encode = encodePart,
): string {
  const parts = Object.entries(shape).flatMap(([name, type]) => {
    const value = record[(RECORD_NAMES[name] ?? name) as keyof SlotRecord];
    return value === undefined
      ? []
      : `"${name}":${typeof value === 'object' ? encode(type, value) : JSON.stringify(value)}`;
  });
  return `{${parts.join()}}`;
}

function encodePart(type: v.Schema, part: object): string {
  const cached = encodedParts.get(part);
  if (cached !== undefined) return cached;
  // Encode and cache each line of the history separately, because an event changes only one line.
  const text =
    type === own.entries.history && Array.isArray(part)
      ? `[${part.map((line) => encodePart(slotEvent, line)).join()}]`
      : JSON.stringify(encodeJson(type, part));
  encodedParts.set(part, text);
  return text;
}

/** Returns the parts that other members may see. */
export function proofOf(record: Partial<SlotRecord>): Proof {
  return Object.fromEntries(Object.entries(record).filter(([name]) => PROOF_PARTS.has(name))) as Proof;
}

/** @throws `malformed` */
export function decodeRow(row: Row): SlotRecord {
  return { ...decodeProof(row.proof), ...read(ownRecord, row.own) };
}

const addressed = v.object({ place });

/** Returns only the address of the slot, and is much faster than `decodeRow`. @throws `malformed` */
export function addressIn(text: string): SlotAddress {
  return read(addressed, text).place;
}

/** @throws `malformed` */
export function decodeProof(text: string): Proof {
  return read(proof, text);
}

function read<T>(codec: v.Schema<T>, text: string): T {
  try {
    return v.parse(codec, JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) return fail('malformed', 'the stored text does not parse', {}, error);
    throw error;
  }
}
