/** Writes to a serial port or a screen that may be slow, stopped or absent. It never waits and never throws. */
import { constants, openSync, writeSync } from 'node:fs';

/** The most output to queue: six seconds' worth for a serial port at 115,200 baud. */
const BACKLOG_BYTES_MAX = 64 << 10;
const RETRY_MS = 100;

export class Terminal {
  readonly #path: string;
  #fd: number | undefined;
  #backlog: Buffer = Buffer.of();

  constructor(path: string) {
    this.#path = path;
  }

  /** Queues the text, or drops all of it if the backlog is full. */
  write(text: string): void {
    const waitingBytes = this.#backlog.length;
    if (waitingBytes >= BACKLOG_BYTES_MAX) return;
    this.#backlog = Buffer.concat([this.#backlog, Buffer.from(text)]);
    if (waitingBytes === 0) this.#flush();
  }

  #flush(): void {
    const { O_WRONLY, O_APPEND, O_NONBLOCK, O_NOCTTY } = constants;
    try {
      this.#fd ??= openSync(this.#path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
      this.#backlog = this.#backlog.subarray(writeSync(this.#fd, this.#backlog));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#backlog = Buffer.of();
    }
    if (this.#backlog.length > 0) setTimeout(() => this.#flush(), RETRY_MS).unref();
  }
}
