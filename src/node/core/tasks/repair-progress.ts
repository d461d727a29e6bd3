/** Tracks the progress of a repair step, and estimates the remaining time from its recent rate. */
import * as v from '#protocol/schema';
import type { MemberDependencies } from '../member/dependencies.ts';

/**
 * The steps of a repair. A successor runs all three, healing only the first, and a new spare needs only the
 * last.
 */
const REPAIR_STEPS = ['records', 'counters', 'copies'] as const;

export interface Repair {
  readonly step: (typeof REPAIR_STEPS)[number];
  /** Percentage done, of the work that was left when this process began the step. */
  readonly percent: number;
  /** Absent while the remaining work is not decreasing. */
  readonly secondsLeft?: number;
}

export const repairs: v.Schema<readonly Repair[]> = v.array(
  v.object({
    step: v.picklist(REPAIR_STEPS),
    percent: v.int(0, 100),
    secondsLeft: v.exactOptional(v.number()),
  }),
);

const LOG_EVERY_MS = 10_000;
/** Number of samples from which the rate is computed. They cover the last minute. */
const SAMPLES_MAX = 6;

export class RepairProgress {
  readonly #step: Repair['step'];
  readonly #logEvent: MemberDependencies['logEvent'];
  readonly #nowMs: () => number;
  #samples: { readonly atMs: number; readonly left: number }[] = [];
  #left = 0;
  #total = 0;

  constructor(step: Repair['step'], dependencies: Pick<MemberDependencies, 'logEvent' | 'monotonicMs'>) {
    this.#step = step;
    this.#logEvent = dependencies.logEvent;
    this.#nowMs = dependencies.monotonicMs ?? (() => performance.now());
  }

  /** Undefined unless the step is under way. */
  get current(): Repair | undefined {
    const [oldest] = this.#samples;
    if (oldest === undefined) return undefined;
    const done = oldest.left - this.#left;
    const seconds = (this.#nowMs() - oldest.atMs) / 1000;
    return {
      step: this.#step,
      percent: Math.floor(100 * (1 - this.#left / this.#total)),
      ...(done > 0 && { secondsLeft: Math.ceil((seconds * this.#left) / done) }),
    };
  }

  /** @param left the work that remains, in any unit; 0 ends the step */
  update(left: number): void {
    if (left <= 0) {
      this.#samples = [];
      this.#total = 0;
      return;
    }
    this.#left = left;
    // Restart the estimate if more work is left than ever before.
    if (left > this.#total) this.#samples = [];
    this.#total = Math.max(this.#total, left);
    const atMs = this.#nowMs();
    const latest = this.#samples.at(-1);
    if (latest !== undefined && atMs - latest.atMs < LOG_EVERY_MS) return;
    if (latest !== undefined) this.#logEvent('repair-progress', { ...this.current });
    this.#samples = [...this.#samples, { atMs, left }].slice(-SAMPLES_MAX);
  }
}

/** Such as "43 % done, about 12 min left". */
export function describeProgress({ percent, secondsLeft }: Repair): string {
  if (secondsLeft === undefined) return `${percent} % done`;
  const left = secondsLeft < 120 ? `${secondsLeft} s` : `${Math.round(secondsLeft / 60)} min`;
  return `${percent} % done, about ${left} left`;
}
