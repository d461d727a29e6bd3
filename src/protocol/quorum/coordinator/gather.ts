/**
 * The effects of a coordinator, and its scatter-gather loop. A coordinator sends a request to many members at once
 * and takes their replies in any order, until it has enough or the time is up. Any node can be the coordinator. A
 * dishonest one can only make the operation fail.
 */
import type { Id } from '../../base/bytes.ts';
import type { Signed } from '../../statements/signed.ts';
import { isRefusal, type MemberRequest, type Refusal, type Reply } from '../requests.ts';

export interface Arrival {
  readonly from: Id;
  /** Undefined if the member could not be reached. */
  readonly reply: Reply | undefined;
}

interface Effects {
  /** Sends a request. The reply arrives later. */
  ask: { to: Id; ask: MemberRequest; result: undefined };
  /**
   * Sends this node's own proof of a slot to a member that is behind, then the request. The reply arrives
   * later.
   */
  pushProof: { to: Id; slot: Id; ask: MemberRequest; result: undefined };
  /** Waits for the next reply. Gives none if `untilMs` comes first. */
  next: { untilMs: number; result: { readonly arrival: Arrival | undefined; readonly now: number } };
  /**
   * Fetches the other members' proofs of a slot, and applies them locally. Returns how many members answered in
   * time.
   */
  pullProofs: { slot: Id; untilMs: number; result: number };
  /** Returns the time, in milliseconds since 1970. */
  clock: { result: number };
  /** Returns the highest commit sequence that this node ever saw of a member. */
  lastSequence: { node: Id; result: bigint };
}

type EffectKind = keyof Effects;
export type CoordinatorEffect = {
  [K in EffectKind]: { readonly kind: K } & Omit<Effects[K], 'result'>;
}[EffectKind];
export type CoordinatorMachine<T> = Generator<CoordinatorEffect, T, unknown>;

export function* perform<K extends EffectKind>(
  kind: K,
  input: Omit<Effects[K], 'result'>,
): CoordinatorMachine<Effects[K]['result']> {
  return (yield { kind, ...input } as unknown as CoordinatorEffect) as Effects[K]['result'];
}

/**
 * All statements and refusals, with the members that they came from. The client checks them itself. The names
 * are those of the envelope (codec/client-api.ts).
 */
export interface Replies {
  readonly said: readonly { readonly node: Id; readonly signed: Signed }[];
  readonly refused: readonly { readonly node: Id; readonly refusal: Refusal }[];
}

export interface Timeouts {
  /** When the operation began, in milliseconds since 1970. */
  readonly startMs: number;
  /** How long to wait for further replies once enough have arrived. */
  readonly lingerMs: number;
  /** How long to wait in total. */
  readonly limitMs: number;
}

/** What `gather` waits for, and which members it brings up to date. */
export interface GatherOptions {
  /** Number of statements that suffice. */
  readonly enough: number;
  /**
   * Tells whether a statement is a valid answer that counts towards `enough`. (Attack: a member that quickly sends
   * nonsense cuts off slower, honest ones.)
   */
  counts(signed: Signed, from: Id): boolean;
  /** The slot whose proof is sent to members that are behind. Undefined to send none. */
  readonly slot?: Id | undefined;
  /**
   * Tells whether a reply shows that its member is behind. Default: it refused because it does not know the
   * registration.
   */
  isBehind?(reply: Reply, from: Id): boolean;
  readonly first?: FirstChoice | undefined;
}

/** The members to ask first. The others are asked only if these give too few answers by `lateMs`. */
export interface FirstChoice {
  readonly members: readonly Id[];
  readonly lateMs: number;
  /**
   * Tells whether these statements settle the request. If the first members' statements do not, the remaining
   * members are asked too.
   */
  isConclusive?(statements: ReadonlyMap<Id, Signed>): boolean;
}

/**
 * Sends a request to the given members. Sends the slot's proof once to a member that is behind, and asks it
 * again.
 */
export function* gather(
  members: readonly Id[],
  request: MemberRequest,
  { startMs, lingerMs, limitMs }: Timeouts,
  { enough, counts, slot, isBehind = lacksRecord, first }: GatherOptions,
): CoordinatorMachine<Replies> {
  const unasked = members.filter((member) => first?.members.includes(member) === false);
  for (const to of first?.members ?? members) yield* perform('ask', { to, ask: request });
  const statements = new Map<Id, Signed>();
  const refused = new Map<Id, Refusal>();
  const caughtUp = new Set<Id>();
  let outstanding = members.length - unasked.length;
  let counted = 0;
  /**
   * Extra time for the members that are asked later, equal to the head start of the first ones. It applies
   * only if their statements may matter beyond `enough`.
   */
  let headStartMs = 0;
  function* askOthers(now: number): CoordinatorMachine<void> {
    if (first?.isConclusive && unasked.length > 0) headStartMs = now - startMs;
    outstanding += unasked.length;
    for (const to of unasked.splice(0)) yield* perform('ask', { to, ask: request });
  }
  let untilMs = startMs + limitMs;
  while (outstanding > 0) {
    const byMs = first !== undefined && unasked.length > 0 ? Math.min(first.lateMs, untilMs) : untilMs;
    const { arrival, now } = yield* perform('next', { untilMs: byMs });
    if (arrival === undefined) {
      if (byMs === untilMs) break;
      yield* askOthers(now);
      continue;
    }
    const { from, reply } = arrival;
    // This member was not asked yet, so this is a late reply to the previous request.
    if (unasked.includes(from)) continue;
    outstanding -= 1;
    if (reply === undefined || statements.has(from)) {
      // Ignore an unreachable member, or a second reply.
    } else if (slot !== undefined && !caughtUp.has(from) && isBehind(reply, from)) {
      caughtUp.add(from);
      yield* perform('pushProof', { to: from, slot, ask: request });
      outstanding += 1;
    } else if (isRefusal(reply)) refused.set(from, reply);
    else {
      statements.set(from, reply);
      // `counts` verifies a signature. The caller or the client checks the statements beyond `enough`.
      if (counted < enough && counts(reply, from)) counted += 1;
    }
    if (first?.isConclusive?.(statements)) break;
    const isInconclusive = first?.isConclusive !== undefined && outstanding === 0;
    if (isInconclusive || counted + outstanding < enough) yield* askOthers(now);
    if (counted >= enough) untilMs = Math.min(untilMs, now + headStartMs + lingerMs);
  }
  return {
    said: [...statements].map(([node, signed]) => ({ node, signed })),
    refused: [...refused].map(([node, refusal]) => ({ node, refusal })),
  };
}

/** Tells whether a member refused because it does not know the active registration. */
export function lacksRecord(reply: Reply): boolean {
  return isRefusal(reply) && (reply.refused === 'unknown-generation' || reply.refused === 'not-found');
}
