/**
 * Encodes the handle of an announced deletion or reset, and derives its tombstones from the request id and
 * the versions of all slots. So a repeated call sends the same tombstones, and the owner's cancellation still
 * applies. A changed account gets other tombstones, so the time already waited never counts towards deleting
 * it.
 *
 * A handle is a secret: with a login, it deletes the account at once when its wait is over.
 */
import { fail, fromBase64url, fromUtf8, type Id, idToBytes, isId, toBase64url, utf8 } from '#protocol/base';
import { dealTombstone, type PendingDeposit, signActivation } from '#protocol/client';
import { PASSCODE, parseRegistration } from '#protocol/registration';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { Account } from '../account.ts';
import { parsePending } from '../device-state/pending-store.ts';
import { DEFAULT_POLICY } from '../low-level/options.ts';
import type { Slot } from '../reading/slots.ts';

export const REQUEST_ID_MAX = 255;

const id = v.custom<Id>((value) => typeof value === 'string' && isId(value));

const slotRecord = v.strictObject({
  fleet: id,
  slot: id,
  /** The digest of the registration or tombstone that was active. */
  inForce: v.union([id, v.literal('lost'), v.literal('unused')]),
  /** The generation of the announced tombstone. Absent if the slot was already deleted. */
  generation: v.exactOptional(v.int(1)),
  /** The random tombstone of a reset that release 0.7 announced, from `serialisePending`. */
  saved: v.exactOptional(v.string()),
});

const members = v.strictObject({
  account: id,
  requestId: v.nonEmptyText(REQUEST_ID_MAX),
  /** The slots in deletion order. Slots that were never used and have no votes are omitted. */
  slots: v.list(slotRecord, 0, 4096),
});

export type SlotRecord = v.Output<typeof slotRecord>;

/**
 * A parsed handle. A `reset` is followed by a new key, and unlike a `deletion` it stays valid when a recovery
 * method is removed.
 */
export type Handle = v.Output<typeof members> & { readonly purpose: 'deletion' | 'reset' };

export const encodeHandle = ({ purpose, ...value }: Handle): string =>
  `${purpose}1.${toBase64url(utf8(JSON.stringify(value)))}`;

/**
 * Parses a handle, and checks that it belongs to this account.
 * @throws `malformed`; `not-allowed` for the handle of another account
 */
export function parseHandle({ client }: Account, purpose: Handle['purpose'], text: string): Handle {
  const prefix = `${purpose}1.`;
  let value: v.Output<typeof members>;
  try {
    // Strip white space, because mail programs wrap long lines.
    const joined = text.replace(/\s/g, '');
    if (!joined.startsWith(prefix)) throw new Error(`it does not begin with ${prefix}`);
    value = v.parse(members, JSON.parse(fromUtf8(fromBase64url(joined.slice(prefix.length)))));
  } catch (error) {
    return fail('malformed', `expected the handle that the announcement of a ${purpose} returned`, {}, error);
  }
  if (value.account !== client.slot(PASSCODE))
    fail(
      'not-allowed',
      `this handle belongs to another account: log in as the user whose ${purpose} it announced`,
    );
  return { ...value, purpose };
}

/** Returns a slot's entry in a handle: its fleet, id and current version. */
export const recordOf = ({ at, method, version }: Slot): SlotRecord => ({
  fleet: at.fleet.id,
  slot: at.client.slot(method),
  inForce: version,
});

/** The deletion of one slot. */
export interface SlotDeletion {
  /** The slot as it was last read. */
  readonly slot: Slot;
  readonly generation: number;
  readonly digest: Id;
  readonly tombstone: PendingDeposit;
}

/** Derives a slot's tombstone from the handle. The same handle always gives the same bytes. */
export function deletionOf(
  { requestId, slots }: Pick<Handle, 'requestId' | 'slots'>,
  slot: Slot,
  generation: number,
  saved?: string,
): SlotDeletion {
  const { fleet, client } = slot.at;
  const state = slots.map((record) => [record.fleet, record.slot, record.inForce]);
  const seed = hash(utf8(JSON.stringify([requestId, state])));
  const random = (): Uint8Array => idToBytes(hash(utf8(`tombstone ${client.slot(slot.method)} ${seed}`)));
  const dealt = dealTombstone(fleet, client.place(slot.method), generation, DEFAULT_POLICY, { random });
  const tombstone = (saved === undefined ? undefined : parsePending(saved).deposit) ?? {
    registration: dealt.registration,
    activation: signActivation(fleet, parseRegistration(dealt.registration, fleet), dealt.sign),
  };
  return { slot, generation, digest: parseRegistration(tombstone.registration, fleet).digest, tombstone };
}
