/**
 * One sample of every signed message, and how its bytes are laid out, written down a second time and by hand:
 * what the code writes is cut along these widths, so that a field that moves, grows or vanishes shows up in
 * the golden files as a field. Ids are the SHA-256 of the field's name; points and nonces repeat one byte.
 */
import { type Id, utf8 } from '../../../src/protocol/base/bytes.ts';
import type { Message, MessageType } from '../../../src/protocol/statements/message.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';

const idNamed = (name: string): Id => hash(utf8(name));

/** Bytes of each kind of field; `bytes` has a two-byte length in front, lists a count of one byte. */
export type Width =
  | 'u8'
  | 'sealing'
  | 'u16'
  | 'u32'
  | 'u64'
  | 'flag'
  | 'id'
  | 'nonce'
  | 'point'
  | 'points'
  | 'wrapped'
  | 'copies'
  | 'bytes';
export const WIDTHS: Record<Exclude<Width, 'bytes' | 'points' | 'copies'>, number> = {
  u8: 1,
  sealing: 1,
  u16: 2,
  u32: 4,
  u64: 8,
  flag: 1,
  id: 32,
  nonce: 32,
  point: 33,
  wrapped: 40,
};

export type Layout = readonly (readonly [name: string, width: Width])[];

const slotHead: Layout = [
  ['slot', 'id'],
  ['generation', 'u32'],
  ['digest', 'id'],
];

export const LAYOUTS: Record<MessageType, Layout> = {
  'node/register-vote': [...slotHead, ['sequence', 'u64']],
  'node/attempt-vote': [...slotHead, ['attempt', 'u32'], ['element', 'id'], ['sequence', 'u64']],
  'node/answer': [
    ...slotHead,
    ['attempt', 'u32'],
    ['element', 'id'],
    ['nonce', 'nonce'],
    ['evaluated', 'bytes'],
    ['sequence', 'u64'],
  ],
  'node/refusal': [
    ...slotHead,
    ['attempt', 'u32'],
    ['element', 'id'],
    ['nonce', 'nonce'],
    ['tried', 'u32'],
    ['cleared', 'u32'],
  ],
  'node/wait': [...slotHead, ['attempt', 'u32'], ['nonce', 'nonce'], ['waitMs', 'u32']],
  'node/nonce': [
    ['account', 'id'],
    ['nonce', 'nonce'],
    ['own', 'nonce'],
  ],
  'node/status': [
    ...slotHead,
    ['nonce', 'nonce'],
    ['voted', 'u32'],
    ['tried', 'u32'],
    ['cleared', 'u32'],
    ['locked', 'flag'],
    ['voting', 'flag'],
    ['sequence', 'u64'],
  ],
  'node/activation-ack': [
    ...slotHead,
    ['opened', 'flag'],
    ['oldGeneration', 'u32'],
    ['oldTried', 'u32'],
    ['oldCleared', 'u32'],
    ['sequence', 'u64'],
  ],
  'node/confirmation-ack': [...slotHead, ['attempt', 'u32'], ['sequence', 'u64']],
  'node/lock-statement': [...slotHead, ['cleared', 'u32'], ['tried', 'u32'], ['sequence', 'u64']],
  'node/hello': [
    ['nonce', 'nonce'],
    ['found', 'u64'],
    ['started', 'u64'],
    ['readmitted', 'u32'],
    ['measurement', 'id'],
  ],
  'node/hello-answer': [
    ['subject', 'id'],
    ['nonce', 'nonce'],
    ['vouches', 'flag'],
    ['sequence', 'u64'],
  ],
  'node/counters': [
    ['subject', 'id'],
    ['nonce', 'nonce'],
    ['list', 'id'],
    ['page', 'u32'],
    ['pages', 'u32'],
    ['entries', 'id'],
    ['floor', 'u32'],
    ['fences, count', 'u8'],
    ['fences', 'u32'],
    ['fences', 'u32'],
    ['fences', 'u32'],
    ['readmitted', 'u32'],
  ],
  'node/events': [
    ['account', 'id'],
    ['nonce', 'nonce'],
    ['events', 'id'],
  ],
  'node/poll': [
    ['slot', 'id'],
    ['nonce', 'nonce'],
    ['generation', 'u32'],
    ['tried', 'u32'],
    ['cleared', 'u32'],
    ['state', 'id'],
  ],
  'node/owners': [
    ['slot', 'id'],
    ['owners', 'points'],
    ['time', 'u64'],
  ],
  'node/fleet-entry': [['entry', 'id']],
  'node/live': [
    ['nonce', 'nonce'],
    ['measurement', 'id'],
    ['entry', 'id'],
    ['sequence', 'u64'],
  ],
  'node/successor': [
    ['incarnation', 'u32'],
    ['identityKey', 'point'],
  ],
  'node/spare': [
    ['incarnation', 'u32'],
    ['sealingKey', 'point'],
    ['sealing', 'sealing'],
    ['spareIdentityKey', 'point'],
    ['spareSealingKey', 'point'],
  ],
  'node/takeover': [
    ['incarnation', 'u32'],
    ['lacking', 'u32'],
  ],
  'node/snapshot': [
    ['time', 'u64'],
    ['first', 'id'],
    ['last', 'id'],
    ['pages', 'u32'],
    ['records', 'u32'],
    ['incomplete', 'u32'],
    ['unrestorable', 'u32'],
  ],
  'node/partial-snapshot': [
    ['time', 'u64'],
    ['first', 'id'],
    ['last', 'id'],
    ['pages', 'u32'],
    ['records', 'u32'],
    ['incomplete', 'u32'],
    ['unrestorable', 'u32'],
    ['lost', 'u32'],
    ['unnamed', 'u32'],
  ],
  'node/drilled': [
    ['snapshot', 'id'],
    ['time', 'u64'],
    ['opened', 'u32'],
    ['lacking', 'u32'],
  ],
  'node/restored': [
    ['tokens, count', 'u8'],
    ['node', 'id'],
    ['incarnation', 'u32'],
    ['taken', 'u32'],
  ],
  'node/imported': [
    ['tokens, count', 'u8'],
    ['node', 'id'],
    ['incarnation', 'u32'],
    ['sequences, count', 'u8'],
    ['sequence', 'u64'],
  ],
  'node/destroyed': [
    ['incarnation', 'u32'],
    ['sealingKey', 'point'],
  ],
  'node/copy': [
    ...slotHead,
    ['incarnation', 'u32'],
    ['to', 'point'],
    ['from', 'point'],
    ['wrapped', 'wrapped'],
  ],
  'node/recopy': [
    ...slotHead,
    ['incarnation', 'u32'],
    ['to', 'point'],
    ['from', 'point'],
    ['wrapped', 'wrapped'],
    ['withdrawals', 'u32'],
  ],
  'node/withdrawal': [
    ['site', 'id'],
    ['ordinal', 'u32'],
    ['spareIncarnation', 'u32'],
    ['identityKey', 'point'],
    ['sealingKey', 'point'],
    ['replacement', 'point'],
  ],
  'tenant/free': [
    ['slot', 'id'],
    ['owner', 'point'],
    ['until', 'u64'],
  ],
  'unlock/activate': slotHead,
  'unlock/copies': [...slotHead, ['from', 'point'], ['copies', 'copies']],
  'unlock/confirm': [...slotHead, ['attempt', 'u32']],
  'owner/approve': slotHead,
  'unlock/cancel': [...slotHead, ['bySlot', 'id']],
  'client/request': [
    ['operation', 'u8'],
    ...slotHead,
    ['attempt', 'u32'],
    ['body', 'id'],
    ['nonce', 'nonce'],
    ['expiry', 'u64'],
  ],
};

const head = { fleet: idNamed('fleet'), signer: idNamed('signer') };
const slot = { ...head, slot: idNamed('slot'), generation: 3, digest: idNamed('digest') };
const nonce = new Uint8Array(32).fill(0xa5);
const element = idNamed('element');
const from = new Uint8Array(33).fill(3);
const copy = { to: new Uint8Array(33).fill(4), wrapped: new Uint8Array(40).fill(5) };
/** Epoch 2, fifth commit. */
const sequence = 0x2_0000_0005n;

export const SAMPLES: { readonly [T in MessageType]: Message<T> } = {
  'node/register-vote': { ...slot, sequence },
  'node/attempt-vote': { ...slot, attempt: 7, element, sequence },
  'node/answer': { ...slot, attempt: 7, element, nonce, evaluated: new Uint8Array(33).fill(0x02), sequence },
  'node/refusal': { ...slot, attempt: 7, element, nonce, tried: 8, cleared: 1 },
  'node/wait': { ...slot, attempt: 7, nonce, waitMs: 300_000 },
  'node/nonce': { ...head, account: idNamed('account'), nonce, own: new Uint8Array(32).fill(0x5a) },
  'node/status': { ...slot, nonce, voted: 4, tried: 7, cleared: 6, locked: false, voting: true, sequence },
  'node/activation-ack': { ...slot, opened: true, oldGeneration: 2, oldTried: 9, oldCleared: 1, sequence },
  'node/confirmation-ack': { ...slot, attempt: 7, sequence },
  'node/lock-statement': { ...slot, cleared: 6, tried: 16, sequence },
  'node/hello': {
    ...head,
    nonce,
    found: sequence,
    started: 0x3_0000_0000n,
    readmitted: 7,
    measurement: idNamed('measurement'),
  },
  'node/hello-answer': {
    ...head,
    subject: idNamed('subject'),
    nonce,
    vouches: true,
    sequence,
  },
  'node/counters': {
    ...head,
    subject: idNamed('subject'),
    nonce,
    list: idNamed('list'),
    page: 1,
    pages: 2,
    entries: idNamed('entries'),
    floor: 3,
    fences: [0, 4, 0],
    readmitted: 5,
  },
  'node/events': { ...head, account: idNamed('account'), nonce, events: idNamed('events') },
  'node/poll': {
    ...head,
    slot: idNamed('slot'),
    nonce,
    generation: 3,
    tried: 5,
    cleared: 4,
    state: idNamed('state'),
  },
  'node/owners': {
    ...head,
    slot: idNamed('slot'),
    owners: [2, 3].map((first) => new Uint8Array(33).fill(first)),
    time: 1_800_000_000n,
  },
  'node/fleet-entry': { ...head, entry: idNamed('entry') },
  'node/live': { ...head, nonce, measurement: idNamed('measurement'), entry: idNamed('entry'), sequence },
  'node/successor': { ...head, incarnation: 1, identityKey: new Uint8Array(33).fill(2) },
  'node/spare': {
    ...head,
    incarnation: 1,
    sealingKey: new Uint8Array(33).fill(3),
    sealing: 'x963',
    spareIdentityKey: new Uint8Array(33).fill(2),
    spareSealingKey: new Uint8Array(33).fill(4),
  },
  'node/takeover': { ...head, incarnation: 1, lacking: 2 },
  'node/snapshot': {
    ...head,
    time: 1_800_000_000n,
    first: idNamed('first'),
    last: idNamed('last'),
    pages: 3,
    records: 70,
    incomplete: 2,
    unrestorable: 1,
  },
  'node/partial-snapshot': {
    ...head,
    time: 1_800_000_000n,
    first: idNamed('first'),
    last: idNamed('last'),
    pages: 3,
    records: 70,
    incomplete: 2,
    unrestorable: 1,
    lost: 5,
    unnamed: 4,
  },
  'node/drilled': { ...head, snapshot: idNamed('snapshot'), time: 1_800_000_000n, opened: 68, lacking: 2 },
  'node/restored': { ...head, tokens: [{ node: idNamed('node'), incarnation: 1 }], taken: 1_800_000_000 },
  'node/imported': {
    ...head,
    tokens: [{ node: idNamed('node'), incarnation: 1 }],
    sequences: [4_294_967_309n],
  },
  'node/destroyed': { ...head, incarnation: 1, sealingKey: new Uint8Array(33).fill(3) },
  'node/copy': { ...slot, incarnation: 1, from, ...copy },
  'node/recopy': { ...slot, incarnation: 1, from, ...copy, withdrawals: 2 },
  'node/withdrawal': {
    ...head,
    site: idNamed('site'),
    ordinal: 2,
    spareIncarnation: 1,
    identityKey: new Uint8Array(33).fill(2),
    sealingKey: new Uint8Array(33).fill(3),
    replacement: from,
  },
  'tenant/free': { ...head, slot: idNamed('slot'), owner: new Uint8Array(33).fill(2), until: 1_800_000_000n },
  'unlock/activate': slot,
  'unlock/copies': { ...slot, from, copies: [{ node: idNamed('node'), recipient: 2, ...copy }] },
  'unlock/confirm': { ...slot, attempt: 7 },
  'owner/approve': slot,
  'unlock/cancel': { ...slot, bySlot: idNamed('bySlot') },
  'client/request': {
    ...slot,
    operation: 'attempt',
    attempt: 7,
    body: idNamed('body'),
    nonce,
    expiry: 1_800_000_000n,
  },
};
