/** The text that a backend keeps between the announcement of a deletion and its end. It holds no secret. */
import { fail, fromBase64url, fromUtf8, type Id, isId, toBase64url, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';

const PREFIX = 'deletion1.';
export const REQUEST_ID_MAX = 255;

const id = v.custom<Id>((value) => typeof value === 'string' && isId(value));

const slotRecord = v.strictObject({
  fleet: id,
  slot: id,
  /** The digest of the registration or tombstone that was in force. */
  inForce: v.union([id, v.literal('lost')]),
  /** That of the announced tombstone. Absent if the slot was deleted already. */
  generation: v.exactOptional(v.int(1)),
});

const handle = v.strictObject({
  account: id,
  requestId: v.nonEmptyText(REQUEST_ID_MAX),
  /** In the order of their deletion, without the slots that were never used. */
  slots: v.list(slotRecord, 1, 4096),
});

export type SlotRecord = v.Output<typeof slotRecord>;
export type DeletionHandle = v.Output<typeof handle>;

export const encodeHandle = (value: DeletionHandle): string =>
  PREFIX + toBase64url(utf8(JSON.stringify(value)));

/** @throws `malformed` */
export function parseHandle(text: string): DeletionHandle {
  try {
    if (!text.startsWith(PREFIX)) throw new Error(`it does not begin with ${PREFIX}`);
    return v.parse(handle, JSON.parse(fromUtf8(fromBase64url(text.slice(PREFIX.length)))));
  } catch (error) {
    return fail('malformed', 'expected the handle that the announcement of a deletion returned', {}, error);
  }
}
