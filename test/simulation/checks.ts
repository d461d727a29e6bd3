/**
 * The invariants (docs/spec/protocol.md, "Invariants"), checked after every step that could break one. A check sees what a
 * node's token and disk do and what it signs. It knows more than any party of the protocol, and no machine
 * can see it.
 */
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { Fleet } from '../../src/protocol/fleet/fleet.ts';
import { type Counters, isGuessable } from '../../src/protocol/quorum/counters.ts';
import type { Policy } from '../../src/protocol/registration/policy.ts';
import type { Registration } from '../../src/protocol/registration/registration.ts';
import { decodeMessage, type Message } from '../../src/protocol/statements/message.ts';
import type { Vault } from './cryptography.ts';
import { spell } from './token.ts';
import type { World } from './world.ts';

export class InvariantBroken extends Error {
  readonly invariant: string;

  constructor(invariant: string, what: string) {
    super(`${invariant}: ${what}`);
    this.invariant = invariant;
  }
}

/** Whom the adversary may control in this seed. What the invariants promise depends on it. */
export interface Trust {
  /** Tokens that the adversary controls. */
  readonly compromised: ReadonlySet<Id>;
  /** Tokens of class `host` that are put back to older states. */
  readonly rolledBack: ReadonlySet<Id>;
  /** Whether stores are put back to older states. */
  readonly forgets: boolean;
  /** Of appliances, so far. Each may give three guesses. */
  unverifiedStarts(): number;
}

interface Guess {
  readonly attempt: number;
  readonly firstMs: number;
  readonly order: number;
  readonly nodes: Set<Id>;
}

interface Generation {
  readonly guesses: Map<Id, Guess>;
  /** Attempts that the unlock key confirmed. */
  readonly successes: Set<number>;
  lastSuccess: number;
  readonly acknowledged: Map<number, Set<Id>>;
  erasedBelow: number | undefined;
}

export class Checks {
  readonly #world: World;
  readonly #fleet: Fleet;
  readonly #trust: Trust;
  readonly #guessDelaysMs: readonly number[];
  readonly #nameOf: (digest: Id) => string;
  readonly #policyOf: (digest: Id) => Policy | undefined;
  readonly #generations = new Map<Id, Generation>();
  readonly #inForce = new Map<string, Id>();
  readonly #objected = new Set<Id>();
  readonly #signed = new Map<string, string>();
  readonly #askedMs = new Map<string, number>();
  readonly #lastCounted = new Map<string, { readonly attempt: number; readonly atMs: number }>();
  /** When the first member counted each attempt. */
  readonly #countedMs = new Map<string, number>();
  #order = 0;
  /** How often the operator readmitted members. */
  acts = 0;
  /** The most guesses at one registration that were answered under a number that had been used. */
  extraGuesses = 0;

  constructor(
    world: World,
    fleet: Fleet,
    trust: Trust,
    guessDelaysMs: readonly number[],
    vault: Pick<Vault, 'nameOf' | 'dealOf'>,
  ) {
    this.#world = world;
    this.#guessDelaysMs = guessDelaysMs;
    this.#fleet = fleet;
    this.#trust = trust;
    this.#nameOf = (digest) => vault.nameOf(digest);
    this.#policyOf = (digest) => vault.dealOf(digest)?.registration.core.policy;
  }

  #of(digest: Id): Generation {
    let found = this.#generations.get(digest);
    if (found === undefined) {
      found = {
        guesses: new Map(),
        successes: new Set([0]),
        lastSuccess: 0,
        acknowledged: new Map(),
        erasedBelow: undefined,
      };
      this.#generations.set(digest, found);
    }
    return found;
  }

  /**
   * An honest token multiplied. From now on that share's answer counts as given, whether or not it arrives.
   */
  evaluated(node: Id, counters: Counters, registration: Registration, attempt: number, element: Id): void {
    // A compromised token also answers in secret, so invariant 1 counts its answers as always given.
    if (this.#trust.compromised.has(node)) return;
    const { digest, generation } = registration;
    if (counters.active !== generation || counters.tried < attempt) {
      throw new InvariantBroken(
        'invariant 3',
        `an answer to attempt ${attempt} of ${this.#nameOf(digest)} before its token counted (tried ${counters.tried})`,
      );
    }
    const { guesses } = this.#of(digest);
    const known = guesses.get(element);
    if (known === undefined) {
      this.#order += 1;
      guesses.set(element, { attempt, firstMs: this.#world.now, order: this.#order, nodes: new Set([node]) });
    } else known.nodes.add(node);
    this.#countGuesses(registration);
    this.#comesInTime(digest, attempt);
  }

  /**
   * An honest member counted an attempt. Since the last one that it counted and that was no success, its
   * delay must have passed.
   */
  counts(
    node: Id,
    { cleared }: Counters,
    { digest, attempt }: Pick<Message<'client/request'>, 'digest' | 'attempt'>,
    skipped: number,
  ): void {
    if (this.#trust.compromised.has(node)) return;
    const { now } = this.#world;
    const own = `${node} ${digest}`;
    const last = this.#lastCounted.get(own);
    const waitedMs = last === undefined || last.attempt <= cleared ? Infinity : now - last.atMs;
    if (waitedMs < this.#delayMs(attempt - 1 - cleared - skipped)) {
      throw new InvariantBroken(
        'delays',
        `attempt ${attempt} of ${this.#nameOf(digest)} is counted ${waitedMs} ms after the one before`,
      );
    }
    this.#lastCounted.set(own, { attempt, atMs: now });
    const first = `${digest} ${attempt}`;
    if (!this.#countedMs.has(first)) this.#countedMs.set(first, now);
  }

  /**
   * Two quorums share a member. So a certified attempt follows another one only after the delay, whoever
   * carried the messages.
   */
  #comesInTime(digest: Id, attempt: number): void {
    // After a readmission members skip different numbers of guesses, and only each one's own delay can be
    // checked.
    if (this.acts > 0) return;
    if (this.#trust.compromised.size + this.#trust.rolledBack.size > 0) return;
    const { guesses, successes } = this.#of(digest);
    const delayMs = this.#delayMs(attempt - 1 - Math.max(...successes));
    for (const { attempt: earlier } of guesses.values()) {
      const countedMs = this.#countedMs.get(`${digest} ${earlier}`);
      if (earlier >= attempt || countedMs === undefined || this.#world.now >= countedMs + delayMs) continue;
      throw new InvariantBroken(
        'delays',
        `attempt ${attempt} of ${this.#nameOf(digest)} is answered too soon after attempt ${earlier}`,
      );
    }
  }

  #delayMs(wrong: number): number {
    return wrong <= 0 ? 0 : (this.#guessDelaysMs[Math.min(wrong, this.#guessDelaysMs.length) - 1] ?? 0);
  }

  /** Somebody found the right passcode, and its unlock key signed that. */
  succeeded(digest: Id, attempt: number): void {
    const tally = this.#of(digest);
    tally.successes.add(attempt);
    tally.lastSuccess = this.#order;
  }

  #countGuesses({ digest, core }: Registration): void {
    const { nodes, threshold } = this.#fleet;
    const budget = core.policy.guesses;
    const { guesses, successes, lastSuccess } = this.#of(digest);
    const tampered = this.#trust.compromised.size;
    const complete = [...guesses.values()].filter((guess) => guess.nodes.size >= threshold - tampered);
    const last = Math.max(...successes);
    const beyond = complete.find((guess) => guess.attempt > last + budget);
    if (beyond !== undefined) {
      throw new InvariantBroken(
        'invariant 1',
        `attempt ${beyond.attempt} of ${this.#nameOf(digest)} was answered, the last success was ${last}`,
      );
    }
    const extra = 3 * this.#trust.unverifiedStarts();
    const most = Math.floor(((nodes.length - tampered) * budget) / (threshold - tampered)) + extra;
    if (tampered === 0 && isGuessable(budget)) {
      // The budget holds because each number serves one guess. A second guess under a number shows the fault
      // before the budget is exceeded.
      const numbers = complete.map((guess) => guess.attempt);
      const repeated = numbers.filter((attempt, i) => numbers.indexOf(attempt) !== i);
      this.extraGuesses = Math.max(this.extraGuesses, repeated.length);
      const twice = repeated[extra];
      if (twice !== undefined)
        throw new InvariantBroken(
          'invariant 1',
          `two guesses at ${this.#nameOf(digest)} were answered as attempt ${twice}`,
        );
      const since = complete.filter((guess) => guess.order > lastSuccess).length;
      if (since > most) {
        throw new InvariantBroken(
          'invariant 1',
          `${since} guesses at ${this.#nameOf(digest)} answered after the last success, ${budget} allowed`,
        );
      }
    }
    for (const success of successes) {
      const within = complete.filter(
        (guess) => guess.attempt > success && guess.attempt <= success + budget,
      ).length;
      if (within > most) {
        throw new InvariantBroken(
          'invariant 1',
          `${within} guesses at ${this.#nameOf(digest)} answered after success ${success}, ${most} allowed`,
        );
      }
    }
  }

  /** The highest success that a quorum acknowledged, or 0. */
  lastAcknowledgedOf(digest: Id): number {
    const { acknowledged } = this.#of(digest);
    return Math.max(
      0,
      ...[...acknowledged].flatMap(([attempt, by]) => (by.size >= this.#fleet.quorum ? [attempt] : [])),
    );
  }

  /** A token's counters of a slot changed. */
  committed(node: string, before: Counters, after: Counters): void {
    const sameGeneration = before.active === after.active;
    const down =
      after.voted < before.voted ||
      after.active < before.active ||
      (sameGeneration &&
        (after.tried < before.tried ||
          after.cleared < before.cleared ||
          (before.locked && !after.locked && after.cleared === before.cleared)));
    if (down) throw new InvariantBroken('only upwards', `${node}: ${spell(before)} to ${spell(after)}`);
  }

  /** A refused or failed question changed the token or the disk. */
  refusedButChanged(node: string, what: string): never {
    throw new InvariantBroken('invariant 5', `${node} refused ${what}, and changed something`);
  }

  /** An honest node signed something. */
  signed(node: Id, bytes: Uint8Array): void {
    if (this.#trust.compromised.has(node)) return;
    const type = typeOf(bytes);
    if (type === 'node/attempt-vote') {
      // After a restart it may vote again, for the same guess.
      const { slot, generation, digest, attempt, element } = decodeMessage(type, bytes);
      // Numbers of a recovery code limit nothing.
      if (isGuessable(this.#policyOf(digest)?.guesses ?? 0))
        this.#once(node, `${type} ${slot} ${generation} ${attempt}`, element);
    } else if (type === 'node/register-vote') {
      const { slot, generation } = decodeMessage(type, bytes);
      this.#once(node, `${type} ${slot} ${generation}`, Buffer.from(bytes).toString('latin1'));
    } else if (type === 'node/confirmation-ack') {
      const { digest, attempt } = decodeMessage(type, bytes);
      const { acknowledged } = this.#of(digest);
      const by = acknowledged.get(attempt) ?? new Set();
      acknowledged.set(attempt, by.add(node));
      this.#eitherConfirmedOrErased(digest);
    } else if (type === 'node/activation-ack') {
      const { slot, generation, digest } = decodeMessage(type, bytes);
      if (this.#objected.has(digest))
        throw new InvariantBroken(
          'cancellation',
          `${this.#nameOf(digest)} becomes active, and its owner cancelled it`,
        );
      if (this.#trust.compromised.size + this.#trust.rolledBack.size > 0) return;
      const key = `${slot} ${generation}`;
      const other = this.#inForce.get(key);
      if (other !== undefined && other !== digest) {
        throw new InvariantBroken(
          'one registration',
          `${this.#nameOf(other)} and ${this.#nameOf(digest)} both stand under generation ${generation}`,
        );
      }
      this.#inForce.set(key, digest);
    }
  }

  #once(node: Id, what: string, says: string): void {
    if (this.#trust.rolledBack.has(node)) return;
    const key = `${node} ${what}`;
    if ((this.#signed.get(key) ?? says) !== says)
      throw new InvariantBroken('vote once', `signed for two: ${what}`);
    this.#signed.set(key, says);
  }

  askedToReplace(node: Id, { digest }: Registration): void {
    const key = `${node} ${digest}`;
    if (!this.#askedMs.has(key)) this.#askedMs.set(key, this.#world.now);
  }

  /** A member voted to replace what is active, without a signature of its unlock key. */
  replaces(node: Id, { digest }: Registration, coolingOffSeconds: number): void {
    if (this.#trust.compromised.has(node)) return;
    const waitedMs = this.#world.now - (this.#askedMs.get(`${node} ${digest}`) ?? this.#world.now);
    if (waitedMs < coolingOffSeconds * 1000) {
      throw new InvariantBroken(
        'cooling-off',
        `${this.#nameOf(digest)} is voted for after ${waitedMs} ms, without the active unlock key`,
      );
    }
  }

  /**
   * A quorum says that a cancellation stands. The registration may still become active if stores are put
   * back, or if compromised members and members outside this quorum make a quorum.
   */
  objected(digest: Id): void {
    const { nodes, quorum } = this.#fleet;
    if (nodes.length - quorum + this.#trust.compromised.size >= quorum || this.#trust.forgets) return;
    this.#objected.add(digest);
  }

  /** What the feed told of announcements. */
  told(announced: readonly Id[], told: readonly Id[]): void {
    const hidden = announced.find((digest) => !told.includes(digest));
    if (hidden !== undefined)
      throw new InvariantBroken(
        'feed',
        `${this.#nameOf(hidden)} was announced, and its owner's feed does not show it`,
      );
  }

  erased(digest: Id, cleared: number): void {
    const tally = this.#of(digest);
    tally.erasedBelow = Math.min(tally.erasedBelow ?? cleared, cleared);
    this.#eitherConfirmedOrErased(digest);
  }

  #eitherConfirmedOrErased(digest: Id): void {
    const { acknowledged, erasedBelow } = this.#of(digest);
    // A token that the adversary controls may acknowledge a success and state a lock, so the invariant is about the
    // others.
    if (erasedBelow === undefined || this.#trust.compromised.size > 0) return;
    for (const [attempt, by] of acknowledged) {
      if (attempt > erasedBelow && by.size >= this.#fleet.quorum) {
        throw new InvariantBroken(
          'invariant 8',
          `success ${attempt} of ${this.#nameOf(digest)} was acknowledged by ${by.size}, and its shares are erased`,
        );
      }
    }
  }
}

/** The type that a signed message names. Its first byte is the length of the domain string. */
export function typeOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.subarray(1, 1 + (bytes[0] ?? 0)))
    .toString('latin1')
    .slice('holdfast/v1/'.length);
}
