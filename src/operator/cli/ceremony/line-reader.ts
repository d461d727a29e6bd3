/**
 * Asks questions on the terminal, or reads the answers line by line from a pipe. Hidden answers are not
 * echoed.
 */
import { createInterface, type Interface } from 'node:readline';
import { Writable } from 'node:stream';
import { plain } from '#platform/output';
import { Stopped } from '#platform/prompts';
import { fail, withoutInvisible } from '#protocol/base';

export class LineReader {
  #pipe: Interface | undefined;
  #lines: AsyncIterator<string> | undefined;

  async ask(question: string, hidden = false): Promise<string> {
    const prompt = plain(question);
    const answer = process.stdin.isTTY ? typed(prompt, hidden) : this.#nextLine();
    // Prompt only now that the terminal's echo is off. Otherwise it would show a card that is typed at once.
    process.stderr.write(prompt);
    const line = await answer;
    return withoutInvisible(line ?? fail('not-confirmed', 'nobody answered: nothing more was done')).trim();
  }

  async #nextLine(): Promise<string | undefined> {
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
}

function typed(prompt: string, hidden: boolean): Promise<string | undefined> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines: Interface = createInterface({
    input: process.stdin,
    output: hidden ? nowhere : process.stderr,
    terminal: true,
  });
  // Tell readline the prompt: it redraws the line after a backspace, and would otherwise erase the question.
  lines.setPrompt(prompt.slice(prompt.lastIndexOf('\n') + 1));
  let answer: string | undefined;
  return new Promise((resolve, reject) => {
    lines.once('line', (line) => {
      answer = line;
      lines.close();
    });
    lines.once('SIGINT', () => {
      reject(new Stopped('SIGINT'));
      lines.close();
    });
    lines.once('close', () => {
      if (hidden || answer === undefined) process.stderr.write('\n');
      resolve(answer);
    });
  });
}
