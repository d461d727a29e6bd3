/** The main thread's side of one worker thread, which answers commands one after the other. */
import { Worker } from 'node:worker_threads';
import { assert, HoldfastError } from '#protocol/base';
import {
  type Command,
  type Connected,
  type ConnectRequest,
  fromRefusal,
  type Lost,
  type Reply,
} from './messages.ts';

interface Waiting {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
}

export class Thread {
  readonly #worker: Worker;
  /** Callers that wait for a reply, the oldest first. */
  readonly #waiting: Waiting[] = [];
  #ended: HoldfastError | undefined;

  /**
   * @param onEnded called if the thread ends by itself, which happens only through a bug or a crash of the
   * module
   * @param onLost called if its background work fails
   */
  constructor(onEnded: (error: HoldfastError) => void, onLost?: (error: HoldfastError) => void) {
    this.#worker = new Worker(new URL('./worker.ts', import.meta.url));
    this.#worker.on('message', (message: Reply | Lost) => {
      if (message.kind === 'lost') onLost?.(fromRefusal(message.refused));
      else this.#waiting.shift()?.resolve(message);
    });
    const end = (cause: unknown) => {
      if (this.#ended !== undefined) return;
      this.#ended = new HoldfastError('token-unavailable', 'a thread of the token ended', {}, cause);
      for (const { reject } of this.#waiting.splice(0)) reject(this.#ended);
      onEnded(this.#ended);
    };
    this.#worker.on('error', end);
    this.#worker.on('exit', end);
  }

  async connect(request: ConnectRequest): Promise<Connected> {
    const reply = await this.send({ kind: 'connect', request });
    assert(reply.kind === 'connected', 'connect is answered by connected');
    return reply.connected;
  }

  /** @throws the error with which the thread refused the command */
  async send(command: Command): Promise<Reply> {
    if (this.#ended !== undefined) throw this.#ended;
    const reply = await new Promise<Reply>((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#worker.postMessage(command);
    });
    if (reply.kind === 'failed') throw fromRefusal(reply.refused);
    return reply;
  }

  async close(): Promise<void> {
    if (this.#ended === undefined) {
      await this.send({ kind: 'disconnect' }).catch(() => undefined);
      this.#ended = new HoldfastError('token-unavailable', 'the token is closed');
    }
    await this.#worker.terminate();
  }
}
