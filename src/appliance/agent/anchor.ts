/**
 * Keeps the rollback anchor (a recent commit sequence of the guess counters) for counters/anchored-counters.ts, and
 * limits how often a host may start with counters that may be stale. The state is sealed to the TPM, so an old disk
 * cannot roll it back.
 */
import { type Clock, DAY_MS, fail, isoSeconds } from '#protocol/base';
import { ALLOWANCES } from '#protocol/trust';
import type { AnchorPort } from '../counters/anchored-counters.ts';

export interface AnchorState {
  readonly anchor: string;
  readonly stopped?: string | undefined;
  /** The agent's total running time, over all boots. Unlike the wall clock, nobody can set it. */
  readonly ranMs: number;
  readonly unverifiedStarts: number;
  /** The latest starts at which the node voted on without checking its counters against other nodes. */
  readonly unverified: readonly { readonly ranMs: number; readonly at: string }[];
  /** The value of `ranMs` at each recent unclean start, and at each counter reset. Release 0.4 kept neither. */
  readonly unclean?: readonly number[];
  readonly resets?: readonly number[];
  /** The value of `ranMs` at each extra start: a start beyond the usual limits that the witness approved. */
  readonly extra?: readonly number[];
}

export const NO_ANCHOR: AnchorState = { anchor: '0', ranMs: 0, unverifiedStarts: 0, unverified: [] };

const LISTED_MAX = 48;

/**
 * How long an approved extra start stays usable. An approval of the witness is valid for an hour (invariant 3 of
 * docs/spec/custody.md), and up to ten minutes of that may have passed since its nonce was issued.
 */
const GRANT_MS = 50 * 60_000;

export type Allowance = keyof typeof ALLOWANCES;

/** Returns how many uses of an allowance are left, and for how many days the host must run to regain one. */
function allowanceOf(what: Allowance, state: AnchorState, ranMs: number): { left: number; days: number } {
  const { unclean = [], unverified, resets = [], extra = [] } = state;
  const usedAt: Record<Allowance, readonly number[]> = {
    'unclean starts': unclean,
    'unverified starts': unverified.map((start) => start.ranMs),
    'extra starts': extra,
    'counter resets': resets,
  };
  const { times, days } = ALLOWANCES[what];
  const daysLeft = usedAt[what]
    .slice(-times)
    .map((atMs) => Math.ceil(days + (atMs - ranMs) / DAY_MS))
    .filter((left) => left > 0);
  return { left: times - daysLeft.length, days: daysLeft[0] ?? 0 };
}

/** @throws `rate-limited` */
function requireAllowed(what: Allowance, state: AnchorState, ranMs: number): void {
  const { times, days } = ALLOWANCES[what];
  const { left, days: daysLeft } = allowanceOf(what, state, ranMs);
  if (left === 0)
    fail(
      'rate-limited',
      `this host has used its allowance of ${what}: ${times} in ${days} days. Days until the next: ${daysLeft}`,
    );
}

/**
 * An extra start that the witness has approved. It covers one unclean start and one unverified start, for which the
 * core may ask in either order.
 */
interface Grant {
  readonly number: number;
  readonly untilMs: number;
  readonly unused: Set<Allowance>;
}

export class Anchor implements AnchorPort {
  readonly #update: (change: (state: AnchorState) => AnchorState) => Promise<unknown>;
  readonly #monotonicMs: () => number;
  readonly #clock: Clock;
  #offsetMs: number | undefined;
  #grant: Grant | undefined;
  /** The used-up allowance that keeps the core from starting, if any. */
  #refused: Allowance | undefined;

  /** @param update applies a change to the state, and stores the result durably unless it is the same object */
  constructor(
    update: (change: (state: AnchorState) => AnchorState) => Promise<unknown>,
    monotonicMs: () => number,
    clock: Clock,
  ) {
    this.#update = update;
    this.#monotonicMs = monotonicMs;
    this.#clock = clock;
  }

  /** Reports what is left of each allowance, for the operator's tools. */
  allowances(state: AnchorState): { what: Allowance; left: number; days: number; isAwaited: boolean }[] {
    return (Object.keys(ALLOWANCES) as Allowance[]).map((what) => ({
      what,
      ...allowanceOf(what, state, this.#ranMs(state)),
      isAwaited: what === this.#refused,
    }));
  }

  /**
   * Permits one extra start. It counts against the allowance only when the core uses it.
   * @throws `rate-limited`; `not-allowed` for an approval that was used before
   */
  grant(number: number): Promise<unknown> {
    return this.#change((state, ranMs) => {
      if (number !== (state.extra?.length ?? 0) + 1)
        fail('not-allowed', 'this approval is for another extra start');
      requireAllowed('extra starts', state, ranMs);
      this.#grant = {
        number,
        untilMs: ranMs + GRANT_MS,
        unused: new Set(['unclean starts', 'unverified starts']),
      };
      return undefined;
    });
  }

  /**
   * Returns the anchor and the last clean stop, and clears that stop. It writes even if nothing changes, which
   * invalidates any other anchor file that the operator has kept.
   */
  async start(): ReturnType<AnchorPort['start']> {
    let found = NO_ANCHOR;
    await this.#change((state) => {
      found = state;
      return { stopped: undefined };
    });
    return { anchor: found.anchor, stopped: found.stopped };
  }

  /** Raises the anchor. Also call it daily with 0, to save the running time, which a power cut would lose. */
  raise(sequence: string): Promise<unknown> {
    return this.#change(({ anchor }) => ({ anchor: BigInt(sequence) > BigInt(anchor) ? sequence : anchor }));
  }

  stop(sequence: string): Promise<unknown> {
    return this.#change(() => ({ stopped: sequence }));
  }

  allowUnverified(): Promise<unknown> {
    return this.#allow('unverified starts', ({ unverified, unverifiedStarts }, ranMs) => {
      const latest = [...unverified, { ranMs, at: isoSeconds(this.#clock()) }];
      return { unverifiedStarts: unverifiedStarts + 1, unverified: latest.slice(-LISTED_MAX) };
    });
  }

  allowUnclean(): Promise<unknown> {
    return this.#allow('unclean starts', ({ unclean = [] }, ranMs) => ({
      unclean: [...unclean, ranMs].slice(-LISTED_MAX),
    }));
  }

  allowReset(): Promise<unknown> {
    return this.#allow('counter resets', ({ resets = [] }, ranMs) => ({ resets: [...resets, ranMs] }));
  }

  #allow(
    what: Allowance,
    record: (state: AnchorState, ranMs: number) => Partial<AnchorState>,
  ): Promise<unknown> {
    return this.#change((state, ranMs) => {
      this.#refused = what;
      const extra =
        allowanceOf(what, state, ranMs).left === 0 ? this.#useGrant(what, state, ranMs) : undefined;
      if (extra === undefined) requireAllowed(what, state, ranMs);
      this.#refused = undefined;
      return { ...record(state, ranMs), ...(extra && { extra }) };
    });
  }

  /**
   * Uses up the grant. @returns the times of all extra starts, including this one; undefined without a valid grant
   */
  #useGrant(what: Allowance, { extra = [] }: AnchorState, ranMs: number): readonly number[] | undefined {
    const grant = this.#grant;
    if (grant === undefined || ranMs > grant.untilMs || !grant.unused.delete(what)) return undefined;
    return [...extra.slice(0, grant.number - 1), ranMs];
  }

  #ranMs(state: AnchorState): number {
    this.#offsetMs ??= state.ranMs - this.#monotonicMs();
    return this.#offsetMs + this.#monotonicMs();
  }

  #change(change: (state: AnchorState, ranMs: number) => Partial<AnchorState> | undefined): Promise<unknown> {
    return this.#update((state) => {
      const ranMs = this.#ranMs(state);
      const changed = change(state, ranMs);
      return changed ? { ...state, ...changed, ranMs } : state;
    });
  }
}
