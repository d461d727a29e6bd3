/**
 * The client of a stream (frames.ts). Aborting one request leaves the connection open for the others. With
 * HTTP/1.1 it would close the connection, and a node that is late already would have to sign a new handshake
 * for each request. node:http2 would do the same, at three to four times the CPU time.
 */
import type { Duplex } from 'node:stream';
import { type Connector, HttpClient } from '#platform/http';
import { PendingCalls } from '#platform/system';
import { framesOf, STREAM_PATH, STREAM_PROTOCOL, writeFrame } from './frames.ts';

/** An answer as HTTP would give it. */
export interface Answer {
  readonly status: number;
  readonly json: string;
}

export interface Call {
  readonly answer: Promise<Answer>;
  /** Rejects `answer`, unless it has arrived already. */
  abort(reason: Error): void;
}

/**
 * Limits on unanswered requests and unsent bytes. (Attack: a peer answers one request now and then, and the
 * others fill this node's memory while they wait to be read.)
 */
const UNANSWERED_MAX = 2048;
const UNSENT_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Interval between keep-alive lines. It is shorter than the idle timeouts of listeners and load balancers.
 */
const KEEP_ALIVE_MS = 30_000;
/** A connection that owes answers and stays silent this long may be dead. TCP takes minutes to find out. */
const SILENT_MAX_MS = 3_000;

export class StreamClient {
  readonly #socket: Duplex;
  readonly #pending = new PendingCalls<Answer>(1);
  #sent = 0;
  #answered = 0;
  #retired = false;
  #keepAliveSentMs = performance.now();
  /** When the last answer arrived. If no request was pending then, when the next request was sent. */
  #silentSinceMs = 0;

  constructor(socket: Duplex) {
    this.#socket = socket;
    void this.#read();
  }

  /** Whether the stream accepts a request now. Once false, it stays false. */
  isUsable(): boolean {
    const unanswered = this.#sent - this.#answered;
    const isSilent = unanswered > 0 && performance.now() - this.#silentSinceMs > SILENT_MAX_MS;
    if (isSilent || unanswered >= UNANSWERED_MAX || this.#socket.writableLength > UNSENT_BYTES_MAX)
      this.retire();
    return !this.#retired;
  }

  request(traceparent: string, json: string): Call {
    if (this.#sent === this.#answered) this.#silentSinceMs = performance.now();
    this.#sent += 1;
    const { id, answer } = this.#pending.add((number) =>
      writeFrame(this.#socket, { number, head: traceparent, json }),
    );
    return { answer, abort: (reason) => this.#take(id)?.reject(reason) };
  }

  /** Sends a keep-alive line if one is due. Call it every few seconds. */
  keepAlive(): void {
    if (performance.now() - this.#keepAliveSentMs < KEEP_ALIVE_MS) return;
    this.#keepAliveSentMs = performance.now();
    this.#socket.write('\n');
  }

  /** Takes no more requests, and closes the connection when nobody waits for an answer. */
  retire(): void {
    this.#retired = true;
    if (this.#pending.size === 0) this.#socket.destroy();
  }

  #take(number: number): PromiseWithResolvers<Answer> | undefined {
    const waiting = this.#pending.take(number);
    if (this.#retired) this.retire();
    return waiting;
  }

  async #read(): Promise<void> {
    let cause: unknown;
    try {
      for await (const { number, head, json } of framesOf(this.#socket)) {
        this.#answered += 1;
        this.#silentSinceMs = performance.now();
        // Stop at more answers than requests. (Attack: a compromised node sends answers without end.)
        if (this.#answered > this.#sent) break;
        this.#take(number)?.resolve({ status: Number(head), json });
      }
    } catch (error) {
      cause = error;
    }
    this.#pending.rejectAll(
      Object.assign(new Error('the stream ended', { cause }), { code: 'STREAM_ENDED' }),
    );
    this.retire();
  }
}

/**
 * Pause between attempts to open the stream. Each costs both tokens a signature, so the pause doubles while
 * they fail.
 */
const PAUSE_MS = { first: 1_000, max: 60_000 };

/**
 * Keeps one stream open to a peer. Nobody waits for it: while there is none, requests go over HTTP. So this
 * also works with a peer whose release has no streams.
 */
export class StreamOpener {
  readonly #client: HttpClient;
  readonly #url: string;
  #stream: StreamClient | undefined;
  #notBeforeMs = 0;
  #pauseMs = PAUSE_MS.first;

  constructor(origin: string, connect: Connector, limitMs: number) {
    this.#client = new HttpClient({ connect, timeoutMs: limitMs });
    this.#url = origin + STREAM_PATH;
  }

  get stream(): StreamClient | undefined {
    return this.#stream?.isUsable() ? this.#stream : undefined;
  }

  /** Keeps the stream alive, or opens one. Call it whenever the peer has answered a request. */
  keepOpen(): void {
    const { stream } = this;
    if (stream !== undefined) stream.keepAlive();
    else if (performance.now() >= this.#notBeforeMs) void this.#open();
  }

  async close(): Promise<void> {
    await this.#client.close();
    this.#stream?.retire();
  }

  async #open(): Promise<void> {
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    // Ignore a failure here. The HTTP requests that replace the stream report what is wrong with the peer.
    const upgraded = await this.#client.upgrade(this.#url, STREAM_PROTOCOL).catch(() => undefined);
    this.#stream = upgraded && new StreamClient(upgraded);
    this.#pauseMs = upgraded ? PAUSE_MS.first : Math.min(2 * this.#pauseMs, PAUSE_MS.max);
    this.#notBeforeMs = performance.now() + this.#pauseMs;
  }
}
