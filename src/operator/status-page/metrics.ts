/**
 * Reads the numbers of a node from its metrics (Prometheus text format), and adds up the fleet's numbers over
 * time.
 */

import { HOUR_MS } from '#protocol/base';
import type { Sample } from './overview.ts';

const SPAN_MS = 10 * 60_000;
/** The most samples that are kept: one day's worth. Use Prometheus to keep more. */
const SAMPLES_MAX = 24 * 6;

/** Metrics by their name and labels, exactly as the node writes them. */
export type Metrics = ReadonlyMap<string, number>;

export function parseMetrics(text: string): Metrics {
  return new Map(
    text.split('\n').flatMap((line): [string, number][] => {
      const [, name, value] = /^([a-z_]+(?:{[^}]*})?) ([0-9.e+-]+)$/i.exec(line) ?? [];
      // Drop a value that is not a number, because it would spoil the sums of the whole fleet.
      return name === undefined || !Number.isFinite(Number(value)) ? [] : [[name, Number(value)]];
    }),
  );
}

export function sumOf(numbers: Metrics, prefix: string, pattern = /(?:)/): number {
  return [...numbers].reduce(
    (sum, [name, value]) => (name.startsWith(prefix) && pattern.test(name) ? sum + value : sum),
    0,
  );
}

const REFUSED = /path="\/v1\/[a-z]+",status="4/;

/** Counters of one node. They only rise, until the node restarts. */
interface EventCounts {
  readonly guesses: number;
  readonly successes: number;
  readonly locked: number;
  readonly refused: number;
}

const NOTHING: EventCounts = { guesses: 0, successes: 0, locked: 0, refused: 0 };

function eventCountsIn(numbers: Metrics): EventCounts {
  const events = (kind: string) => numbers.get(`holdfast_events_total{kind="${kind}"}`) ?? 0;
  return {
    guesses: events('guess'),
    successes: events('success'),
    locked: events('locked'),
    refused: sumOf(numbers, 'holdfast_request_seconds_count', REFUSED),
  };
}

export class MetricSamples {
  /** The time at which counting began. The samples hold nothing from before it. */
  sinceMs = Number.POSITIVE_INFINITY;
  readonly #before = new Map<string, EventCounts>();
  #samples: readonly Sample[] = [];

  get samples(): readonly Sample[] {
    return this.#samples;
  }

  /**
   * Adds the metrics of one poll to the samples.
   * @param nodes the nodes that answered, by name
   */
  add(atMs: number, nodes: ReadonlyMap<string, Metrics>): void {
    const increases = [...nodes].map(([name, numbers]) => {
      const now = eventCountsIn(numbers);
      // Events that a node counted before the first poll cannot be dated, unless the node started recently.
      const startMs = 1000 * (numbers.get('process_start_time_seconds') ?? 0);
      const isYoung = this.#samples.length === 0 && atMs - startMs < HOUR_MS;
      this.sinceMs = Math.min(this.sinceMs, isYoung ? startMs : atMs);
      const previous = this.#before.get(name) ?? (isYoung ? NOTHING : undefined);
      this.#before.set(name, now);
      return previous === undefined ? undefined : increaseBetween(previous, now);
    });
    const rises = increases.filter((increase) => increase !== undefined);
    // Take the maximum over the nodes, because every node counts the same guess, and some count it late.
    // Refusals are summed, because only the node that got a request refuses it.
    const most = (key: keyof EventCounts) => Math.max(0, ...rises.map((rise) => rise[key]));
    const waiting = Math.max(
      0,
      ...[...nodes.values()].map((numbers) => numbers.get('holdfast_waiting_calls') ?? 0),
    );
    this.#addSample({
      atMs: atMs - (atMs % SPAN_MS),
      guesses: most('guesses'),
      successes: most('successes'),
      locked: most('locked'),
      refused: rises.reduce((sum, { refused }) => sum + refused, 0),
      waiting,
    });
  }

  #addSample(now: Sample): void {
    const last = this.#samples.at(-1);
    if (last?.atMs !== now.atMs) {
      this.#samples = [...this.#samples, now].slice(-SAMPLES_MAX);
      return;
    }
    const both: Sample = {
      atMs: now.atMs,
      guesses: last.guesses + now.guesses,
      successes: last.successes + now.successes,
      locked: last.locked + now.locked,
      refused: last.refused + now.refused,
      waiting: Math.max(last.waiting, now.waiting),
    };
    this.#samples = [...this.#samples.slice(0, -1), both];
  }
}

/**
 * Returns how much each counter has risen. A counter that fell means that the node restarted, and began again
 * at zero.
 */
function increaseBetween(previous: EventCounts, now: EventCounts): EventCounts {
  const increase = (key: keyof EventCounts) =>
    now[key] >= previous[key] ? now[key] - previous[key] : now[key];
  return {
    guesses: increase('guesses'),
    successes: increase('successes'),
    locked: increase('locked'),
    refused: increase('refused'),
  };
}
