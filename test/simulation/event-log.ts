/** What happened: in words if somebody wants to read it, and always in numbers. */
export class EventLog {
  readonly #told: boolean;
  readonly #elapsedMs: () => number;
  readonly #lines: string[] = [];
  readonly #tally = new Map<string, number>();

  constructor(told: boolean, elapsedMs: () => number) {
    this.#told = told;
    this.#elapsedMs = elapsedMs;
  }

  /** @param what makes the words. It is called only if the event log is written. */
  tell(who: string, what: () => string): void {
    if (!this.#told) return;
    const number = String(this.#lines.length + 1).padStart(5);
    this.#lines.push(
      `${number}  ${(this.#elapsedMs() / 1000).toFixed(3).padStart(10)} s  ${who.padEnd(12)} ${what()}`,
    );
  }

  /** Counts a fault, or another thing that many seeds together should meet. */
  count(what: string): void {
    this.#tally.set(what, (this.#tally.get(what) ?? 0) + 1);
  }

  get lines(): readonly string[] {
    return this.#lines;
  }

  get tally(): ReadonlyMap<string, number> {
    return this.#tally;
  }
}
