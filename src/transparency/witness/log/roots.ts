/**
 * The roots of a log (docs/spec/transparency.md, "Roots"): all files of a folder, which are published so that
 * anybody can follow the chain. Roots may be added while the witness runs. It loads them before the next
 * entry or cosignature, without a restart.
 */

import { globSync } from 'node:fs';
import { fail, HoldfastError } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import { hasWitness } from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import type { LogConfig } from '../config.ts';
import type { WitnessKeys } from '../keys/token.ts';
import { followRoots, newestOf, type RootChain, readRoots } from '../root-files.ts';

/** The configuration key of the folder. */
const KEY = 'log.rootsDir';

/** @returns undefined before the first `join` */
export function newestRootOf({ rootsDir }: LogConfig): Root | undefined {
  return globSync('*.root.json', { cwd: rootsDir }).length > 0
    ? newestOf(readRoots(rootsDir, KEY))
    : undefined;
}

/** Whether this is a standby that has not taken over. */
export function isStandingBy(log: LogConfig): boolean {
  if (log.standbyFor === undefined) return false;
  const newest = newestRootOf(log);
  return newest === undefined || hasWitness(newest, log.standbyFor);
}

export class LogRoots {
  readonly #folder: string;
  readonly #keys: WitnessKeys;
  readonly #refusals: (why: string) => void;
  #chain: RootChain;
  #lastReported: string | undefined;

  /**
   * @param refused called once for each added root that does not continue the chain
   * @throws `configuration` naming the file, or if the newest root does not name exactly the keys of this
   * token
   */
  constructor(folder: string, keys: WitnessKeys, refused: (why: string) => void) {
    this.#folder = folder;
    this.#keys = keys;
    this.#refusals = refused;
    this.#chain = readRoots(folder, KEY);
    this.#requireOurs(this.#chain);
  }

  get newest(): Root {
    return newestOf(this.#chain);
  }

  /** All keys that this log had under its name, the newest last. */
  get logKeys(): readonly Vkey[] {
    return this.#chain.map(({ log }) => log).filter(({ name }) => name === this.newest.log.name);
  }

  /** Replaced keys of the log, the witness and the operator. Their signatures no longer count. */
  get replaced(): readonly Vkey[] {
    const { log, witness, operator } = this.newest;
    const now = [log, witness, operator].map(({ text }) => text);
    return this.#chain
      .flatMap((root) => [root.log, root.witness, root.operator])
      .filter(({ text }) => !now.includes(text));
  }

  text(version: number): string | undefined {
    return this.#chain.find((root) => root.version === version)?.text;
  }

  /**
   * Follows roots that were added. If one does not continue the chain, or names other keys than this token
   * has, it is reported and ignored.
   */
  follow(): void {
    try {
      const chain = followRoots(this.#chain, this.#folder, KEY);
      this.#requireOurs(chain);
      this.#chain = chain;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.message !== this.#lastReported) this.#refusals(error.message);
      this.#lastReported = error.message;
    }
  }

  /**
   * Checks that the roots name this token's keys before anything is signed, because clients would otherwise refuse
   * the checkpoints.
   */
  #requireOurs(chain: RootChain): void {
    const { log, witness } = newestOf(chain);
    const ours = [
      { what: 'log', inRoots: log, inToken: this.#keys.log },
      { what: 'witness', inRoots: witness, inToken: this.#keys.witness },
    ];
    for (const { what, inRoots, inToken } of ours) {
      if (inToken?.text === inRoots.text) continue;
      fail(
        'configuration',
        `${KEY}: the roots name another ${what} key than name and token of this witness`,
        {
          roots: inRoots.text,
          token: inToken?.text ?? 'none',
        },
      );
    }
  }
}
