/**
 * Letters from devices and nodes to nodes, with at most one answer each. A letter may be lost, late, doubled
 * or overtaken. If it arrives after its receiver's restart, the new process reads it.
 */

import type { MemberPort } from '../../src/node/core/member/ports.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { Call, CallResult } from '../../src/protocol/quorum/client/effects.ts';
import type { StatementRequest } from '../../src/protocol/quorum/member/handler.ts';
import type { Cancelled, ChangePage, Proof } from '../../src/protocol/quorum/record.ts';
import type { Caller, Refusal, Reply, SignedRequest } from '../../src/protocol/quorum/requests.ts';
import type { CountersReply } from '../../src/protocol/quorum/resync/list.ts';
import type { SlotAddress } from '../../src/protocol/registration/slot.ts';
import type { Signed } from '../../src/protocol/statements/signed.ts';
import type { Faults } from './faults.ts';
import type { Node } from './node.ts';
import type { World } from './world.ts';

interface Letters {
  ask: { readonly ask: StatementRequest; answer: Reply };
  teach: { readonly proof: Proof; answer: true | HoldfastError };
  cancel: {
    readonly place: SlotAddress;
    readonly cancelled: Cancelled;
    answer: true | Refusal | HoldfastError;
  };
  events: { readonly ask: SignedRequest; answer: Awaited<ReturnType<MemberPort['events']>> | HoldfastError };
  proof: { readonly slot: Id; answer: { readonly proof: Proof | undefined } | HoldfastError };
  changes: { readonly after: number; readonly limit: number; answer: ChangePage | HoldfastError };
  counters: { readonly hello: Signed; readonly page: number; answer: CountersReply | HoldfastError };
  call: { readonly call: Call; readonly caller: Caller; answer: CallResult };
}

export type LetterKind = keyof Letters;
export type LetterOf<K extends LetterKind> = { readonly kind: K } & Omit<Letters[K], 'answer'>;
export type Letter = { [K in LetterKind]: LetterOf<K> }[LetterKind];
export type AnswerTo<K extends LetterKind> = Letters[K]['answer'];

/** Reads a letter and answers at once, later or never. */
export type Reader = (
  to: Node,
  letter: Letter,
  answer: (said: AnswerTo<LetterKind> | undefined) => void,
) => void;

export class Network {
  readonly #world: World;
  readonly #faults: Faults;
  readonly #read: Reader;
  readonly #latest = new Map<string, number>();
  /** Called with every letter if an adversary listens. */
  overheard: ((letter: Letter) => void) | undefined;

  constructor(world: World, faults: Faults, read: Reader) {
    this.#world = world;
    this.#faults = faults;
    this.#read = read;
  }

  /**
   * @param heard called at most once: with undefined if the receiver is known to be out of reach, and never
   * if that is not known
   */
  send<K extends LetterKind>(
    from: Node | undefined,
    to: Node,
    letter: LetterOf<K>,
    heard: (said: AnswerTo<K> | undefined) => void,
  ): void {
    const sent = letter as unknown as Letter;
    this.overheard?.(sent);
    const life = from?.life;
    let answered = false;
    const answer = (said: AnswerTo<LetterKind> | undefined) => {
      // A process that restarted does not remember what it asked.
      if (answered || from?.life !== life) return;
      answered = true;
      heard(said as AnswerTo<K> | undefined);
    };
    if (from !== undefined && letter.kind === 'changes' && this.#faults.isDeaf(from.id)) return;
    if (from === to) {
      this.#world.after(0, () => from?.life === life && this.#read(to, sent, answer));
      return;
    }
    this.#carry(from?.id, to, sent, answer);
    if (this.#faults.rates.duplicated > 0 && this.#world.chance.happens(this.#faults.rates.duplicated)) {
      this.#world.eventLog.count('message duplicated');
      this.#carry(from?.id, to, sent, answer);
    }
  }

  #carry(
    from: Id | undefined,
    to: Node,
    letter: Letter,
    answer: (said: AnswerTo<LetterKind> | undefined) => void,
  ): void {
    this.#leg(from, to.id, () => {
      if (!to.alive) {
        // The sender notices a refused connection, but not a silent host.
        if (this.#world.chance.happens(0.5)) this.#leg(to.id, from, () => answer(undefined));
        return;
      }
      this.#read(to, letter, (said) => this.#leg(to.id, from, () => answer(said)));
    });
  }

  #leg(from: Id | undefined, to: Id | undefined, arrive: () => void): void {
    const { chance, eventLog } = this.#world;
    if (this.#faults.rates.lost > 0 && chance.happens(this.#faults.rates.lost))
      return eventLog.count('message lost');
    const far = to ?? from;
    if (far !== undefined && this.#faults.apart(to === undefined ? undefined : from, far))
      return eventLog.count('message stopped by a partition');
    const at = this.#world.now + this.#faults.delayMs();
    const pair = `${from} ${to}`;
    const latest = this.#latest.get(pair) ?? 0;
    if (at < latest) eventLog.count('message reordered');
    else this.#latest.set(pair, at);
    this.#world.after(at - this.#world.now, arrive);
  }
}
