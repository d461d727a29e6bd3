/** SHA-256 of an archive on a second core. In JavaScript, the hash takes longer than the cipher. */
import type { Sha256 } from '../../format/digest.ts';
import { UserError } from '../components/task.tsx';
import { texts } from '../texts.ts';

/** How many chunks the stream may be ahead of the worker. */
const CHUNKS_AHEAD = 4;

/** Wait for each call before the next one, and call `close` in any case. */
export class BackgroundSha256 implements Sha256 {
  readonly #worker = new Worker(new URL('./sha256-worker.js', import.meta.url), { type: 'module' });
  readonly #answers = new ReadableStream<Uint8Array | null>({
    start: (controller) => {
      this.#worker.onmessage = ({ data }) => controller.enqueue(data);
      this.#worker.onerror = () => controller.error(new UserError(texts.failed.script));
    },
  }).getReader();
  #unanswered = 0;

  async update(bytes: Uint8Array): Promise<void> {
    const copy = bytes.slice();
    this.#worker.postMessage(copy, [copy.buffer]);
    for (this.#unanswered += 1; this.#unanswered > CHUNKS_AHEAD; this.#unanswered -= 1)
      await this.#answers.read();
  }

  async digest(): Promise<Uint8Array> {
    this.#worker.postMessage(null);
    for (;;) {
      const { value } = await this.#answers.read();
      if (value) return value;
    }
  }

  async close(): Promise<void> {
    this.#worker.terminate();
  }
}
