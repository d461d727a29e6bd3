/**
 * All signed statements: what each says, who signs it, and its bytes. docs/spec/formats.md shows their layouts, and
 * the golden files in test/protocol/statements/golden pin them.
 *
 *   u8 length | "holdfast/v1/<role>/<type>" | u16 suite | 32 fleet id | 32 signer | the type's own fields
 *
 * The signature is ECDSA P-256 over SHA-256 of these bytes, 64 bytes r||s. The length and the domain string
 * come first, so nobody can pass off a statement of one type as another. Every statement names its fleet and
 * its signer, so it counts in no other fleet and for no other signer. The signer is a node id, the SHA-256 of
 * an unlock key or owner key, or the RFC 7638 thumbprint of a client key.
 */
import { concatBytes, equalBytes, type Id, startsWith } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import {
  bytes,
  choice,
  domainTag,
  type Field,
  flag,
  id,
  list,
  nonce,
  point,
  Reader,
  struct,
  u16,
  u32,
  u64,
  type ValuesOf,
  wrappedKey,
} from './field.ts';

/** P-256, SHA-256, RFC 9497 OPRF(P-256, SHA-256), AES-KWP. */
export const SUITE = 1;

/** The operations that a client can request. Their indices are part of signed requests, so never reorder them. */
export const operation = choice(
  'status',
  'register',
  'activate',
  'attempt',
  'confirm',
  'cancel',
  'events',
  'wait',
  'owners',
  'nonce',
  'assert',
);
export type Operation = ReturnType<(typeof operation)['read']>;

const slotHead = { slot: id, generation: u32, digest: id };

const copy = { ...slotHead, incarnation: u32, to: point, from: point, wrapped: wrappedKey };

const snapshot = {
  time: u64,
  first: id,
  last: id,
  pages: u32,
  records: u32,
  incomplete: u32,
  unrestorable: u32,
};

const siteTokens = list(struct({ node: id, incarnation: u32 }));

const shapes = {
  /** The member opened its share of registration `digest` and votes for it. It votes once per generation. */
  'node/register-vote': { ...slotHead, sequence: u64 },
  /** The member counted attempt number `attempt`, for this blinded element only. */
  'node/attempt-vote': { ...slotHead, attempt: u32, element: id, sequence: u64 },
  /**
   * The evaluated element and its check (64 bytes), for the nonce of one request. For a passkey, `attempt` is
   * 0.
   */
  'node/answer': { ...slotHead, attempt: u32, element: id, nonce, evaluated: bytes(512), sequence: u64 },
  /**
   * The member cannot count or answer this attempt; its counters say why. Signed, because otherwise a
   * coordinator could refuse every number and make clients use up all guesses.
   */
  'node/refusal': { ...slotHead, attempt: u32, element: id, nonce, tried: u32, cleared: u32 },
  /**
   * The member counts a guess under this number only after `waitMs` from now (0: at once). `nonce` is the
   * request's.
   */
  'node/wait': { ...slotHead, attempt: u32, nonce, waitMs: u32 },
  /** `own` is the member's nonce for the next passkey challenge. `nonce` is the request's. */
  'node/nonce': { account: id, nonce, own: nonce },
  /**
   * The member's counters of a slot. `nonce` is the request's. `voting` is false while the member does not vote.
   */
  'node/status': {
    ...slotHead,
    nonce,
    voted: u32,
    tried: u32,
    cleared: u32,
    locked: flag,
    voting: flag,
    sequence: u64,
  },
  /**
   * The generation is active at this member. `opened` says whether its share opened. The other fields are
   * the final counters of the generation before.
   */
  'node/activation-ack': {
    ...slotHead,
    opened: flag,
    oldGeneration: u32,
    oldTried: u32,
    oldCleared: u32,
    sequence: u64,
  },
  /** The member stored the confirmation of `attempt` durably. */
  'node/confirmation-ack': { ...slotHead, attempt: u32, sequence: u64 },
  /** All guesses are used up at this member, and it accepts no more confirmations of this generation. */
  'node/lock-statement': { ...slotHead, cleared: u32, tried: u32, sequence: u64 },
  /**
   * A member sends this to its peers after it starts, to check for a rollback. `found` is the last sequence of its
   * token that others vouched for, `started` is the sequence it continues with, and `readmitted` is the number of
   * the latest fleet entry that readmits members.
   */
  'node/hello': { nonce, found: u64, started: u64, readmitted: u32, measurement: id },
  /**
   * Answer to a hello. `vouches` says that the answering member's rollback evidence is complete. `sequence` is that
   * member's current commit sequence.
   */
  'node/hello-answer': { subject: id, nonce, vouches: flag, sequence: u64 },
  /**
   * One page of the counters that the member lists for `subject`, which resynchronises (quorum/resync/list.ts).
   * `entries` is the SHA-256 of the page, and `list` names the whole list. No slot that the list leaves out
   * has a vote above `floor`. `fences` has an epoch for each member, in the order of the fleet.
   */
  'node/counters': {
    subject: id,
    nonce,
    list: id,
    page: u32,
    pages: u32,
    entries: id,
    floor: u32,
    fences: list(u32),
    readmitted: u32,
  },
  /** SHA-256 of the JSON text of the account's recent events, as this member recorded them. */
  'node/events': { account: id, nonce, events: id },
  /** The counters of a passcode. `state` changes with them, and with each record of the account at this member. */
  'node/poll': { slot: id, nonce, generation: u32, tried: u32, cleared: u32, state: id },
  /**
   * The owner keys that decide about the slot's account at this member; none if nothing is active there. Members of
   * other fleets read this before they create the account. It names its time (seconds since 1970) and no nonce,
   * because the requester would choose the nonce.
   */
  'node/owners': { slot: id, owners: list(point), time: u64 },
  /**
   * The node signs a fleet entry that lists it with its own keys, and confirms what the entry says of it. A
   * leaf of the log carries this.
   */
  'node/fleet-entry': { entry: id },
  /**
   * The code that this node runs now, and the fleet entry that it serves (zeros: none). The requester chooses
   * the nonce.
   */
  'node/live': { nonce, measurement: id, entry: id, sequence: u64 },
  /**
   * This key is the member's next incarnation (chain.ts). Only a ceremony signs it, once for each spare. It is
   * never sent: a link holds the key and the signature.
   */
  'node/successor': { incarnation: u32, identityKey: point },
  /**
   * Incarnation `incarnation` is active, and takes shares under this sealing key and suite. The other two
   * keys are those of its spare. Only a ceremony signs it, together with the spare's link.
   */
  'node/spare': {
    incarnation: u32,
    sealingKey: point,
    sealing: choice('aes-cbc', 'x963'),
    spareIdentityKey: point,
    spareSealingKey: point,
  },
  /**
   * A replacement token in TPM custody has begun to vote. `lacking` counts the earlier tokens' shares that it
   * lacks.
   */
  'node/takeover': { incarnation: u32, lacking: u32 },
  /**
   * The member's part of a snapshot (codec/fleet-snapshot.ts), begun at `time` (seconds since 1970). `first`
   * and `last` are the ends of its hash chain. `incomplete` counts the registrations that some spare cannot
   * open, and `unrestorable` those that too few spares can open.
   */
  'node/snapshot': snapshot,
  /**
   * Like `node/snapshot`, for a part that lacks `lost` records. For `unnamed` of these, even the slot is
   * unknown.
   */
  'node/partial-snapshot': { ...snapshot, lost: u32, unnamed: u32 },
  /** The member's spare has opened this fleet snapshot, taken at `time`. It signs with its own key, without a chain. */
  'node/drilled': { snapshot: id, time: u64, opened: u32, lacking: u32 },
  /** These tokens restore a fleet snapshot. `taken` is in seconds since 1970, or 0 if the member does not know. */
  'node/restored': { tokens: siteTokens, taken: u32 },
  /** The member has imported the snapshot of that restore. `sequences` has its latest votes (quorum/snapshot-votes.ts). */
  'node/imported': { tokens: siteTokens, sequences: list(u64) },
  /** The last statement of a replaced token: this sealing key is destroyed. */
  'node/destroyed': { incarnation: u32, sealingKey: point },
  /** The member's copy of its share for its spare, the next incarnation (registration/copy.ts). */
  'node/copy': copy,
  /**
   * Like `node/copy`, after the member has withdrawn `withdrawals` spares. It replaces the copies for the withdrawn
   * spares.
   */
  'node/recopy': { ...copy, withdrawals: u32 },
  /**
   * A vote to withdraw the spare of `site` with these keys, in favour of the identity key `replacement`
   * (quorum/withdrawal.ts). `ordinal` counts the site's withdrawals. Only a ceremony signs the site's own vote.
   */
  'node/withdrawal': {
    site: id,
    ordinal: u32,
    spareIncarnation: u32,
    identityKey: point,
    sealingKey: point,
    replacement: point,
  },
  /**
   * Two people of the tenant reset an account: its registrations count for nothing once the tenant's longest
   * waiting time is over. It must be announced before `until` (seconds since 1970). It applies only to
   * registrations approved by `owner`, which is a key of the owner's device. Each of the two signs with their own
   * key.
   */
  'tenant/free': { slot: id, owner: point, until: u64 },
  /** The client has the quorum certificate and activates this generation. */
  'unlock/activate': slotHead,
  /** The depositor's copies for the spares that it knows of. `recipient` is the spare's incarnation. */
  'unlock/copies': {
    ...slotHead,
    from: point,
    copies: list(struct({ node: id, recipient: u32, to: point, wrapped: wrappedKey })),
  },
  /** Attempt number `attempt` was a success. */
  'unlock/confirm': { ...slotHead, attempt: u32 },
  /**
   * This registration may become active at once, even against a cancellation. Signed by the account's owner
   * key.
   */
  'owner/approve': slotHead,
  /**
   * The announced registration must never become active. Signed by the owner key, or by the unlock key of
   * any recovery method of the account.
   */
  'unlock/cancel': { ...slotHead, bySlot: id },
  /**
   * A request of the client that an access token names. `body` is the SHA-256 of the operation's parameters.
   * `expiry` is in seconds since 1970.
   */
  'client/request': { operation, ...slotHead, attempt: u32, body: id, nonce, expiry: u64 },
} as const;

export type MessageType = keyof typeof shapes;
interface Common {
  readonly fleet: Id;
  readonly signer: Id;
}
export type Message<T extends MessageType> = Common & ValuesOf<(typeof shapes)[T]>;

const common = { fleet: id, signer: id };

const headOf = (type: string): Uint8Array => domainTag(`holdfast/v1/${type}`);

const heads = Object.fromEntries(Object.keys(shapes).map((type) => [type, headOf(type)])) as Readonly<
  Record<MessageType, Uint8Array>
>;

function layout<T extends MessageType>(type: T): Field<Message<T>> {
  return struct({ ...common, ...shapes[type] }) as unknown as Field<Message<T>>;
}

const layouts = Object.fromEntries(
  Object.keys(shapes).map((type) => [type, layout(type as MessageType)]),
) as unknown as {
  readonly [T in MessageType]: Field<Message<T>>;
};

/** The fields of a type in words, as docs/spec/formats.md prints them. */
export function describeMessage(type: MessageType): string {
  return struct(shapes[type]).form;
}

export const messageTypes = Object.keys(shapes) as readonly MessageType[];

/** The type of a signed statement, by its first bytes. */
export function typeOf(signed: Uint8Array): MessageType | undefined {
  return messageTypes.find((type) => startsWith(signed, heads[type]));
}

/**
 * @returns the bytes to sign
 * @throws `malformed` if a value does not fit its field
 */
export function encodeMessage<T extends MessageType>(type: T, message: Message<T>): Uint8Array {
  return concatBytes(heads[type], u16.write(SUITE), layouts[type].write(message));
}

/** @throws `malformed` unless `signed` is exactly one message of this type in this suite. */
export function decodeMessage<T extends MessageType>(type: T, signed: Uint8Array): Message<T> {
  const expected = heads[type];
  const from = new Reader(signed);
  if (!equalBytes(from.take(expected.length), expected))
    fail('malformed', `expected a signed message of type ${type}`);
  const suite = u16.read(from);
  const message = layouts[type].read(from);
  from.end();
  if (suite !== SUITE) fail('malformed', `expected suite ${SUITE}`, { got: suite });
  return message;
}
