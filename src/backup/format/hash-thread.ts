/**
 * SHA-256 of a long stream on a second core. Without SHA instructions in the processor, the hash of an archive
 * takes longer than its cipher and its disk together.
 *
 * So that a read-back need not compute it again, the thread can add a Poly1305 tag under a random key, which is
 * several times as fast. Both get the same blocks, so bytes with that tag have that hash. Key and tag never leave
 * the process: other bytes match with a chance below 2^-66 for a TiB.
 */
import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import { on } from 'node:events';
import { Worker } from 'node:worker_threads';
import { toHex } from '#protocol/base';
import type { Checksum, Sha256 } from './digest.ts';

const BLOCK_BYTES = 1 << 20;
/** How far the stream may be ahead of the thread. A shorter stream is hashed before a thread has started. */
const BLOCKS_MAX = 8;
const SHA256_BYTES = 32;

/**
 * Hashes each block and hands it back. Answers `null` with the digest and the tag. It is a string of source
 * code, because the commands are bundled and know no paths of their files.
 */
const THREAD = `
  const { parentPort, workerData: key } = process.getBuiltinModule('node:worker_threads');
  const { createCipheriv, createHash } = process.getBuiltinModule('node:crypto');
  const hash = createHash('sha256');
  const mac = key && createCipheriv('chacha20-poly1305', key, new Uint8Array(12));
  const tag = () => (mac ? [mac.final(), mac.getAuthTag()] : []);
  parentPort.on('message', (block) => {
    if (block === null) return parentPort.postMessage(Buffer.concat([hash.digest(), ...tag()]));
    hash.update(block);
    mac?.setAAD(block);
    parentPort.postMessage(block, [block.buffer]);
  });`;

/** Node has Poly1305 only inside this cipher, which authenticates associated data without encrypting it. */
function createPoly1305(key: Uint8Array): ReturnType<Checksum['create']> {
  const mac = createCipheriv('chacha20-poly1305', key, new Uint8Array(12));
  return {
    update: (bytes) => mac.setAAD(bytes, { plaintextLength: 0 }),
    digest: () => Buffer.concat([mac.final(), mac.getAuthTag()]),
  };
}

type Block = Uint8Array<ArrayBuffer>;

/** Wait for each call before the next one, and call `close` in any case. */
export class ThreadedSha256 implements Sha256 {
  /** Set by `digest`, if it was asked for and the stream was long enough for a thread. */
  checksum: Checksum | undefined;
  readonly #key: Uint8Array | undefined;
  #thread: HashThread | undefined;
  /** Blocks that the thread has not got yet. */
  readonly #unsent: Block[] = [];
  #block: Block = new Uint8Array(BLOCK_BYTES);
  #filled = 0;

  constructor({ withChecksum = false } = {}) {
    this.#key = withChecksum ? randomBytes(32) : undefined;
  }

  /**
   * Adds bytes to the hash.
   * @param bytes are copied
   */
  async update(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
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
    const key = this.#key;
    const answer = await this.#thread.lastAnswer();
    this.checksum = key && { create: () => createPoly1305(key), hex: toHex(answer.subarray(SHA256_BYTES)) };
    return answer.subarray(0, SHA256_BYTES);
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #freeBlock(): Promise<Block> {
    if (this.#thread === undefined && this.#unsent.length < BLOCKS_MAX) return new Uint8Array(BLOCK_BYTES);
    this.#thread ??= new HashThread(this.#key);
    this.#thread.send(this.#unsent.splice(0));
    return this.#thread.nextAnswer();
  }
}

class HashThread {
  readonly #worker: Worker;
  readonly #answers: ReturnType<typeof on>;
  #unanswered = 0;

  constructor(key: Uint8Array | undefined) {
    this.#worker = new Worker(THREAD, { eval: true, execArgv: [], workerData: key });
    this.#answers = on(this.#worker, 'message', { close: ['exit'] });
  }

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
