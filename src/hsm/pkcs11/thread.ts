/** Starts one worker thread of a token (worker.ts), which answers calls one after the other. */
import { Worker } from 'node:worker_threads';
import { type ErrorData, fromErrorData, Remote } from '#platform/system';
import { HoldfastError } from '#protocol/base';
import type { ThreadApi } from './worker.ts';

export class Thread extends Remote<ThreadApi, ErrorData> {
  readonly #worker: Worker;

  /**
   * @param onEnded called if the thread ends by itself, which happens only through a bug or a crash of the
   * module
   * @param onLost called if its background work fails, so that it needs a new session
   */
  constructor(onEnded: (error: HoldfastError) => void, onLost?: (error: HoldfastError) => void) {
    const worker = new Worker(new URL('./worker.ts', import.meta.url));
    const onEnd = (cause: unknown) => {
      const error = new HoldfastError('token-unavailable', 'a thread of the token ended', {}, cause);
      onEnded(error);
      return error;
    };
    super(worker, { onEnd, onEvent: (lost) => onLost?.(fromErrorData(lost)) });
    this.#worker = worker;
  }

  async close(): Promise<void> {
    await this.call('disconnect').catch(() => undefined);
    this.end(new HoldfastError('token-unavailable', 'the token is closed'));
    await this.#worker.terminate();
  }
}
