/** Keeps track of requests to the host, so that none outlives the call or the object that made it. */
import { fail } from '#protocol/base';
import { abortable } from '../../vault/transport/abort.ts';
import { type Answer, request } from './host.ts';

interface Options {
  readonly payload?: Uint8Array | undefined;
  readonly signal?: AbortSignal | null | undefined;
}

export class OpenRequests {
  readonly #open = new Set<() => void>();
  readonly #stopping = new Set<Promise<void>>();
  #isClosed = false;

  /**
   * Sends a request to the host, and tracks it until it is answered.
   * @throws `aborted`, or the error that the host answers with
   */
  async ask<T>(
    method: string,
    params: readonly unknown[],
    { payload, signal }: Options = {},
  ): Promise<Answer<T>> {
    if (this.#isClosed || signal?.aborted) fail('aborted', 'the call was aborted');
    const sent = request<T>(method, params, payload);
    const controller = new AbortController();
    const abort = (): void => {
      controller.abort(signal?.reason);
      const stopping: Promise<void> = sent.abort().then(() => void this.#stopping.delete(stopping));
      this.#stopping.add(stopping);
    };
    this.#open.add(abort);
    signal?.addEventListener('abort', abort);
    try {
      return await abortable(() => sent.answer, controller.signal);
    } finally {
      this.#open.delete(abort);
      signal?.removeEventListener('abort', abort);
    }
  }

  abortAll(): void {
    for (const abort of this.#open) abort();
  }

  /** Aborts all open requests, and refuses later ones. */
  close(): void {
    this.#isClosed = true;
    this.abortAll();
  }

  /** Resolves once the host has stopped all requests that were aborted so far. */
  async stopped(): Promise<void> {
    await Promise.all(this.#stopping);
  }
}
