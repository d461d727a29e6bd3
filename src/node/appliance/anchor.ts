/** The agent's side of core/anchored-counters.ts. Its state is sealed with the PIN, so no old disk brings it back. */
import { type Clock, fail, isoSeconds } from '#protocol/base';
import { ALLOWANCES } from '#protocol/trust';
import type { AnchorPort } from '../core/anchored-counters.ts';

export interface AnchorState {
  readonly anchor: string;
  readonly stopped?: string | undefined;
  /** For how long the agent has run, over all boots. Nobody can set this clock. */
  readonly ranMs: number;
  readonly unverifiedStarts: number;
  /** The last of them. */
  readonly unverified: readonly { readonly ranMs: number; readonly at: string }[];
  /** The running times of the last unclean starts, and of all resets. Release 0.4 kept neither. */
  readonly unclean?: readonly number[];
  readonly resets?: readonly number[];
}

export const NO_ANCHOR: AnchorState = { anchor: '0', ranMs: 0, unverifiedStarts: 0, unverified: [] };

const DAY_MS = 86_400_000;
const LISTED_MAX = 48;

/** @param earlier running times, oldest first @throws `rate-limited` */
function requireAllowed(what: keyof typeof ALLOWANCES, earlier: readonly number[], ranMs: number): void {
  const { times, days } = ALLOWANCES[what];
  const oldest = earlier.at(-times) ?? Number.NEGATIVE_INFINITY;
  const daysLeft = Math.ceil(days + (oldest - ranMs) / DAY_MS);
  if (daysLeft > 0)
    fail(
      'rate-limited',
      `this host has used its allowance of ${what}: ${times} in ${days} days. Days until the next: ${daysLeft}`,
    );
}

export class Anchor implements AnchorPort {
  readonly #update: (change: (state: AnchorState) => AnchorState) => Promise<unknown>;
  readonly #monotonicMs: () => number;
  readonly #clock: Clock;
  #offsetMs: number | undefined;

  /** @param update stores the result durably, unless it is the same object */
  constructor(
    update: (change: (state: AnchorState) => AnchorState) => Promise<unknown>,
    monotonicMs: () => number,
    clock: Clock,
  ) {
    this.#update = update;
    this.#monotonicMs = monotonicMs;
    this.#clock = clock;
  }

  async start(): ReturnType<AnchorPort['start']> {
    let found = NO_ANCHOR;
    await this.#change((state) => {
      found = state;
      return state.stopped === undefined ? undefined : { stopped: undefined };
    });
    return { anchor: found.anchor, stopped: found.stopped };
  }

  /** Call it daily too, with 0: a power cut loses the running time since the last write. */
  raise(sequence: string): Promise<unknown> {
    return this.#change(({ anchor }) => ({ anchor: BigInt(sequence) > BigInt(anchor) ? sequence : anchor }));
  }

  stop(sequence: string): Promise<unknown> {
    return this.#change(() => ({ stopped: sequence }));
  }

  allowUnverified(): Promise<unknown> {
    return this.#change(({ unverified, unverifiedStarts }, ranMs) => {
      requireAllowed(
        'unverified starts',
        unverified.map((one) => one.ranMs),
        ranMs,
      );
      const latest = [...unverified, { ranMs, at: isoSeconds(this.#clock()) }];
      return { unverifiedStarts: unverifiedStarts + 1, unverified: latest.slice(-LISTED_MAX) };
    });
  }

  allowUnclean(): Promise<unknown> {
    return this.#change(({ unclean = [] }, ranMs) => {
      requireAllowed('unclean starts', unclean, ranMs);
      return { unclean: [...unclean, ranMs].slice(-LISTED_MAX) };
    });
  }

  allowReset(): Promise<unknown> {
    return this.#change(({ resets = [] }, ranMs) => {
      requireAllowed('counter resets', resets, ranMs);
      return { resets: [...resets, ranMs] };
    });
  }

  #change(change: (state: AnchorState, ranMs: number) => Partial<AnchorState> | undefined): Promise<unknown> {
    return this.#update((state) => {
      this.#offsetMs ??= state.ranMs - this.#monotonicMs();
      const ranMs = this.#offsetMs + this.#monotonicMs();
      const changed = change(state, ranMs);
      return changed ? { ...state, ...changed, ranMs } : state;
    });
  }
}
