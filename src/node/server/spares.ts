/**
 * The `node/spare` statements of all members. The server keeps them, because they prove themselves and only
 * clients act on them. Each node sends all that it knows to its peers, so clients still get the statement of
 * a site that is down. A node that knows none sends nothing.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import type { Id } from '#protocol/base';
import {
  decodeText,
  encodeText,
  type Fleet,
  mergeSpares,
  type Signed,
  type Spares,
  tryVerify,
  type Verify,
  votes,
} from '#protocol/formats';
import type { Turn } from '../core/tasks/tasks.ts';
import type { Peers } from './peers/client.ts';

export class KnownSpares {
  #all: Spares;
  #saved: Spares;
  readonly #merge: (statements: readonly Signed[], known?: Spares) => Spares;
  readonly #file: string;

  constructor(fleet: Fleet, verify: Verify, dataDir: string) {
    this.#merge = (statements, known) => mergeSpares(fleet, verify, statements, known);
    this.#file = join(dataDir, 'spares.json');
    const text = existsSync(this.#file) ? readFileSync(this.#file, 'utf8') : '[]';
    // Peers replace a damaged file.
    this.#saved = this.#all = this.#merge(tryVerify(() => decodeText(votes, text, this.#file)) ?? []);
  }

  get all(): Spares {
    return this.#all;
  }

  get statements(): readonly Signed[] {
    return [...this.#all.values()].map(({ signed }) => signed);
  }

  /** Ignores statements that do not verify, or are not newer. */
  learn(statements: readonly Signed[]): void {
    this.#all = this.#merge(statements, this.#all);
  }

  save(): void {
    if (this.#saved === this.#all) return;
    writeAtomically(this.#file, encodeText(votes, this.statements));
    this.#saved = this.#all;
  }
}

export interface SparesTask {
  /** Asks the core for this member's statement. */
  readonly own: () => Promise<Signed | undefined>;
  readonly peers: Pick<Peers, 'sendSpares'>;
  readonly others: readonly Id[];
  readonly intervalMs: number;
  readonly limitMs: number;
}

export function sparesTask(
  known: KnownSpares,
  { own, peers, others, intervalMs, limitMs }: SparesTask,
): Turn {
  return async (stop) => {
    try {
      const signed = await own();
      if (signed !== undefined) known.learn([signed]);
    } finally {
      // A damaged succession file at this node must not keep it from passing on the others' statements.
      const { statements } = known;
      if (statements.length > 0) {
        const signal = AbortSignal.any([stop, AbortSignal.timeout(limitMs)]);
        await Promise.allSettled(others.map((peer) => peers.sendSpares(peer, statements, signal)));
      }
      known.save();
    }
    return intervalMs;
  };
}
