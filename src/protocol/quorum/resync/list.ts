/**
 * The list of all counters that a voting member signs for a member in quarantine (docs/spec/resync.md). It
 * travels in pages. Each has a node/counters statement, which names the SHA-256 of its entries.
 *
 *   entry = 32 slot | u32 voted | u32 active | u32 tried | u32 skipped          in ascending order of slots
 */
import { concatBytes, equalBytes, type Id, idToBytes, startsWith, utf8 } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import { id, Reader, struct, u32 } from '../../statements/field.ts';
import type { Message } from '../../statements/message.ts';
import { hash, type Signed, tryVerify } from '../../statements/signed.ts';
import { tryVerifyFrom, verifyNodeStatement } from '../certificate.ts';
import type { Machine } from '../effects.ts';
import { mergeEvidence } from '../member/rollback.ts';
import type { Member } from '../requests.ts';

/**
 * One slot's counters in the list. `skipped`: how many attempt numbers a readmission skipped
 * (member/readmission.ts).
 */
const entry = struct({ slot: id, voted: u32, active: u32, tried: u32, skipped: u32 });
export type Entry = ReturnType<typeof entry.read>;

const ENTRY_BYTES = 48;
export const PAGE_ENTRIES = 1024;
export const PAGE_BYTES_MAX = PAGE_ENTRIES * ENTRY_BYTES;

/**
 * The reasons why a peer's list is not available. They are not signed, so they serve only to explain a wait.
 */
export const OBSTACLES = [
  'unreachable',
  'catching-up',
  'not-voting',
  'preparing',
  'lacks-records',
  'invalid',
  'unsupported',
] as const;
export type Obstacle = (typeof OBSTACLES)[number];

export interface SignedPage {
  readonly signed: Signed;
  readonly entries: Uint8Array;
  /**
   * `SlotRecord.shown` of the slots on this page. Each status is signed, so the page's signature need not cover
   * them.
   */
  readonly shown?: readonly Shown[];
}

export interface Shown {
  readonly slot: Id;
  readonly statuses: readonly Signed[];
}

export type CountersReply = SignedPage | { readonly obstacle: Obstacle };

export interface Page {
  readonly head: Message<'node/counters'>;
  readonly entries: readonly Entry[];
  /** By slot: the signed statuses that justified the member's last attempt number (`SlotRecord.shown`). */
  readonly shown: ReadonlyMap<Id, readonly Signed[]>;
}

/** A hello whose nonce begins with these bytes asks for a list. */
const ASKS_FOR_LIST = utf8('resync/1+shown');

/** @param random 32 bytes */
export function resyncNonce(random: Uint8Array): Uint8Array {
  return concatBytes(ASKS_FOR_LIST, random.subarray(ASKS_FOR_LIST.length));
}

/**
 * Verifies the hello that asks for a list, and remembers its start.
 * @throws `not-allowed`, and the errors of `verifyNodeStatement`
 */
export function* acceptRequest(member: Member, signed: Signed): Machine<Message<'node/hello'>> {
  const hello = verifyNodeStatement('node/hello', signed, member.fleet, member.verify);
  if (hello.signer === member.self || !startsWith(hello.nonce, ASKS_FOR_LIST))
    fail('not-allowed', 'expected the hello of another member that resynchronises');
  yield* mergeEvidence(member, [signed]);
  return hello;
}

type ListFields = Pick<Page['head'], 'floor' | 'fences' | 'readmitted'>;

/** A page, with the fields of the statement that its member signs. */
export interface UnsignedPage extends Omit<SignedPage, 'signed'> {
  readonly fields: Omit<Page['head'], 'fleet' | 'signer'>;
}

/** Divides the entries of a list into pages. It keeps each entry in memory as 48 bytes. */
export class ListWriter {
  readonly #hello: Message<'node/hello'>;
  readonly #pages: Omit<SignedPage, 'signed'>[] = [];
  readonly #pending: Entry[] = [];
  readonly #shown = new Map<Id, readonly Signed[]>();

  /** @param hello from `acceptRequest` */
  constructor(hello: Message<'node/hello'>) {
    this.#hello = hello;
  }

  /** Call it in ascending order of slots. @param shown `SlotRecord.shown` */
  add(entry: Entry, shown: readonly Signed[] | undefined): void {
    if (this.#pending.length === PAGE_ENTRIES) this.#endPage();
    this.#pending.push(entry);
    if (shown) this.#shown.set(entry.slot, shown);
  }

  /** @returns at least one page */
  finish(ofList: ListFields): UnsignedPage[] {
    this.#endPage();
    const { signer: subject, nonce } = this.#hello;
    const list = hash(concatBytes(...this.#pages.map(({ entries }) => idToBytes(hash(entries)))));
    const head = { subject, nonce, list, pages: this.#pages.length, ...ofList };
    return this.#pages.map((content, page) => ({
      ...content,
      fields: { ...head, page, entries: hash(content.entries) },
    }));
  }

  #endPage(): void {
    const entries = encodeEntries(this.#pending.splice(0));
    const shown = [...this.#shown].map(([slot, statuses]) => ({ slot, statuses }));
    this.#shown.clear();
    this.#pages.push({ entries, shown });
  }
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  return concatBytes(...entries.map((other) => entry.write(other)));
}

/**
 * Verifies the next page of a member's list.
 * @param before the previous page, if there is one. Both must belong to the same list. Otherwise a hostile server
 *   could combine pages of two lists so that a slot is on none, and the member would not raise its counters.
 * @returns undefined if it is not that page
 */
export function verifyPage(
  { fleet, verify, self }: Pick<Member, 'fleet' | 'verify' | 'self'>,
  { from, nonce }: { readonly from: Id; readonly nonce: Uint8Array },
  { signed, entries: bytes, shown = [] }: SignedPage,
  before: Page | undefined,
): Page | undefined {
  const head = tryVerifyFrom('node/counters', signed, from, fleet, verify);
  if (head?.subject !== self || !equalBytes(head.nonce, nonce) || head.entries !== hash(bytes))
    return undefined;
  const follows =
    before === undefined
      ? head.page === 0
      : head.page === before.head.page + 1 && isSameList(head, before.head);
  const reader = new Reader(bytes);
  const length = Math.ceil(bytes.length / ENTRY_BYTES);
  const entries = tryVerify(() => Array.from({ length }, () => entry.read(reader)));
  if (!follows || entries === undefined || (length === 0 && head.pages > 1)) return undefined;
  const ascends = entries.every(
    ({ slot }, i) => slot > ((entries[i - 1] ?? before?.entries.at(-1))?.slot ?? ''),
  );
  if (!ascends) return undefined;
  return { head, entries, shown: new Map(shown.map(({ slot, statuses }) => [slot, statuses])) };
}

function isSameList(a: Page['head'], b: Page['head']): boolean {
  return a.list === b.list && a.pages === b.pages && a.floor === b.floor;
}
