/**
 * SHA-256 of a long stream on a second core. Without SHA instructions in the processor, the hash of an archive
 * takes longer than its cipher and its disk together.
 */
import { createHash } from 'node:crypto';
import { on } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Sha256 } from './digest.ts';

const BLOCK_BYTES = 1 << 20;
/** How far the stream may be ahead of the thread. A shorter stream is hashed before a thread has started. */
const BLOCKS_MAX = 8;

/**
 * Hashes each block and hands it back. Answers `null` with the digest. It is a text, because the commands are
 * bundled and know no paths of their files.
 */
const THREAD = `
  const { parentPort } = process.getBuiltinModule('node:worker_threads');
  const hash = process.getBuiltinModule('node:crypto').createHash('sha256');
  parentPort.on('message', (block) => {
    if (block === null) return parentPort.postMessage(hash.digest());
    hash.update(block);
    parentPort.postMessage(block, [block.buffer]);
  });`;

type Block = Uint8Array<ArrayBuffer>;

/** Wait for each call before the next one, and call `close` in any case. */
export class ThreadedSha256 implements Sha256 {
  #thread: HashThread | undefined;
  /** Blocks that the thread has not got yet. */
  readonly #unsent: Block[] = [];
  #block: Block = new Uint8Array(BLOCK_BYTES);
  #filled = 0;

  /** @param bytes are copied */
  async update(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      if (this.#filled === BLOCK_BYTES) {
        this.#unsent.push(this.#block);
        this.#block = await this.#freeBlock();
        this.#filled = 0;
      }
      const part = bytes.subarray(at, at + BLOCK_BYTES - this.#filled);
      this.#block.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
    }
  }

  async digest(): Promise<Uint8Array> {
    const rest = [...this.#unsent, this.#block.subarray(0, this.#filled)];
    if (this.#thread === undefined)
      return rest.reduce((hash, block) => hash.update(block), createHash('sha256')).digest();
    this.#thread.send([...rest, null]);
    return this.#thread.lastAnswer();
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }

  async #freeBlock(): Promise<Block> {
    if (this.#thread === undefined && this.#unsent.length < BLOCKS_MAX) return new Uint8Array(BLOCK_BYTES);
    this.#thread ??= new HashThread();
    this.#thread.send(this.#unsent.splice(0));
    return this.#thread.nextAnswer();
  }
}

class HashThread {
  readonly #worker = new Worker(THREAD, { eval: true, execArgv: [] });
  readonly #answers = on(this.#worker, 'message', { close: ['exit'] });
  #unanswered = 0;

  send(messages: readonly (Block | null)[]): void {
    for (const message of messages) this.#worker.postMessage(message, message ? [message.buffer] : []);
    this.#unanswered += messages.length;
  }

  async nextAnswer(): Promise<Block> {
    const { done, value } = await this.#answers.next();
    if (done) throw new Error('the thread that hashes the archive has ended');
    this.#unanswered -= 1;
    return value[0];
  }

  async lastAnswer(): Promise<Block> {
    while (this.#unanswered > 1) await this.nextAnswer();
    return this.nextAnswer();
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}
