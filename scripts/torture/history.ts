/**
 * The history of a torture run: one line of JSON for everything that a device sent or received, and for every
 * fault. acts.py reads it, and says what each line means.
 */
import { closeSync, openSync, writeSync } from 'node:fs';

export type Line = Readonly<Record<string, string | number | boolean | readonly number[] | undefined>>;

export class History {
  readonly #file: number;
  readonly #startMs = performance.now();
  #numbers = 0;
  /** By the kind of a fault: the outcomes since it last began. */
  readonly #sinceFault = new Map<Line[string], Set<string>>();
  /** Of operations that ended while a fault lasted. judge.py demands some. */
  readonly outcomesDuringFaults = new Set<string>();

  constructor(file: string) {
    this.#file = openSync(file, 'w');
  }

  /** Lines are in the order of their times, which are milliseconds since the run began. */
  write(line: Line): void {
    const { line: type, kind, happened = true } = line;
    if (type === 'fault') this.#sinceFault.set(kind, new Set());
    if (type === 'healed' && happened)
      for (const outcome of this.#sinceFault.get(kind) ?? []) this.outcomesDuringFaults.add(outcome);
    writeSync(
      this.#file,
      `${JSON.stringify({ at: Math.round(performance.now() - this.#startMs), ...line })}\n`,
    );
  }

  /**
   * Records the start of an operation, and its outcome.
   * @param more further fields to record from the result; an error is recorded by its code
   * @returns undefined after an error
   */
  async during<T extends { readonly kind: string }>(
    begun: Line,
    work: () => Promise<T>,
    more: (result: T) => Line = () => ({}),
  ): Promise<T | undefined> {
    this.#numbers += 1;
    const number = this.#numbers;
    this.write({ line: 'begin', number, ...begun });
    try {
      const result = await work();
      this.write({ line: 'end', number, outcome: result.kind, ...more(result) });
      // Moves go to a fleet that gets no faults.
      if (begun['act'] !== 'move')
        for (const outcomes of this.#sinceFault.values()) outcomes.add(result.kind);
      return result;
    } catch (error) {
      const { code = 'unknown', message } = error as { code?: string; message: string };
      this.write({ line: 'end', number, outcome: 'error', code, why: message.slice(0, 200) });
      return undefined;
    }
  }

  close(): void {
    closeSync(this.#file);
  }
}
