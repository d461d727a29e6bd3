/**
 * Asks questions on the terminal, or reads the answers line by line from a pipe. Hidden answers are not
 * echoed.
 */
import { createInterface, type Interface } from 'node:readline';
import { plain } from '#platform/output';
import { askAtTerminal } from '#platform/prompts';
import { fail, withoutInvisible } from '#protocol/base';

export class LineReader {
  #pipe: Interface | undefined;
  #lines: AsyncIterator<string> | undefined;

  async ask(question: string, hidden = false): Promise<string> {
    const line = await (process.stdin.isTTY ? askAtTerminal(question, { hidden }) : this.#nextLine(question));
    return withoutInvisible(line ?? fail('not-confirmed', 'nobody answered: nothing more was done')).trim();
  }

  async #nextLine(question: string): Promise<string | undefined> {
    process.stderr.write(plain(question));
    this.#pipe ??= createInterface({ input: process.stdin });
    this.#lines ??= this.#pipe[Symbol.asyncIterator]();
    const { value, done } = await this.#lines.next();
    return done ? undefined : value;
  }

  /** Ends the input. Without this, a pipe that stays open would keep the process alive. */
  close(): void {
    this.#pipe?.close();
    if (this.#pipe !== undefined) process.stdin.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
