/**
 * Collects a program's open resources. `close` closes them in reverse order, even if a later one failed to
 * open.
 */
export class Closers {
  readonly #closers: (() => unknown)[] = [];

  add<T>(part: T, close: (part: T) => unknown): T {
    this.#closers.push(() => close(part));
    return part;
  }

  async close(): Promise<void> {
    for (const close of this.#closers.splice(0).reverse()) await close();
  }
}
