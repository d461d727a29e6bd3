/**
 * Calls the fleet through one of its nodes, over HTTPS. If a node cannot be reached, hangs or sends an
 * invalid answer, the next node is asked. This file only parses the answers. The protocol machines verify
 * them.
 */

import {
  ACCEPTS_CHAINS,
  type Envelope,
  encodeJson,
  envelope,
  errorBody,
  newRequestId,
  type PublicOperation,
  REQUEST_ID_HEADER,
  requests,
  traceparentOf,
} from '#protocol/api';
import {
  fail,
  fromUtf8,
  HoldfastError,
  type Id,
  readAtMost,
  type Secret,
  whyFetchFailed,
} from '#protocol/base';
import { failAsReported, mostCommonCause } from '#protocol/client';
import type { RecoveryMethodId } from '#protocol/registration';
import * as v from '#protocol/schema';
import { TimedOut } from './fleet-failure.ts';

/** The parts of a `Response` that clients read. */
export interface FetchResponse extends Pick<Response, 'ok' | 'status' | 'body'> {
  readonly headers: Iterable<[string, string]>;
}

/** The global `fetch`, or a replacement for it. */
export type Fetch = (url: string, init: RequestInit) => Promise<FetchResponse>;

/** The fleet bundle that the client has. A node that serves a different one attaches it to its response. */
export interface BundleExchange {
  /** SHA-256 of the bundle; zeros for none. */
  readonly digest: Id;
  /** Receives a bundle that is not verified yet. */
  hear(text: string, from: string): Promise<void>;
}

export interface Transport {
  /** Base URLs of the nodes, in the order to try them. */
  readonly urls: readonly string[];
  readonly fetch: Fetch;
  readonly bundle?: BundleExchange;
}

export interface Credentials {
  readonly accessToken: Secret<string>;
  /** The public client key: 33 bytes. */
  readonly clientKey: Uint8Array;
  readonly method: RecoveryMethodId;
}

interface Sender {
  readonly accessToken: Secret<string>;
  readonly requestId: string;
}

/** Refusals about the request itself. If such a refusal is true, every node gives the same one. */
const FINAL: ReadonlySet<string> = new Set([
  'pass-refused',
  'account-service-away',
  'malformed',
  'too-large',
  'not-signed',
  'request-expired',
  'wrong-fleet',
]);

/**
 * How long to wait for one node before asking the next one too, in milliseconds. A busy node of a healthy
 * fleet answers faster.
 */
const HEDGE_MS = 3_000;

/**
 * Twice the size of the longest envelope (codec/client-api.ts): a bundle and the feeds of seven nodes, as strings
 * in JSON.
 */
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

export class FleetHttp {
  readonly #transport: Transport;
  #coordinator = 0;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Makes the next calls go through another node. */
  switchCoordinator(): void {
    this.#coordinator += 1;
  }

  /**
   * Sends a request and returns the first good answer.
   *
   * Refusals are not signed, so the client does not stop at the refusal of one node and asks the others.
   * (Attack: the first node refuses every access token, and so locks everybody out of the fleet.) If a node
   * is silent, the client also sends the same bytes through the next one. That costs no guess, because
   * members count the same bytes once.
   * @param limitMs the time limit for all nodes together
   * @throws the refusal that most nodes give; else `no-quorum`, if no node answers in time
   */
  async call(
    operation: PublicOperation,
    { accessToken, ...caller }: Credentials,
    fields: object,
    limitMs: number,
    schema: v.Schema = requests[operation],
    signal?: AbortSignal,
  ): Promise<Envelope> {
    const body = JSON.stringify(encodeJson(schema, { ...caller, ...fields }));
    const { urls } = this.#transport;
    const requestId = newRequestId();
    const abort = new AbortController();
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      abort.abort(new Error('it did not answer in time'));
    }, limitMs);
    const stop = () => abort.abort();
    if (signal?.aborted) stop();
    signal?.addEventListener('abort', stop);
    const causes: string[] = [];
    const refusals: HoldfastError[] = [];
    const callNode = async (coordinator: number) => {
      if (abort.signal.aborted) return undefined;
      const url = urls[coordinator % urls.length] ?? fail('configuration', 'the fleet entry names no node');
      try {
        const envelope = await this.#post(
          `${url}/v1/${operation}`,
          { accessToken, requestId },
          body,
          abort.signal,
        );
        return { turned: coordinator, envelope };
      } catch (error) {
        if (error instanceof HoldfastError) refusals.push(error);
        causes.push(`${url}: ${whyFetchFailed(error)}`);
        return undefined;
      }
    };
    try {
      const first = await hedged(urls.length, HEDGE_MS, (tried) => callNode(this.#coordinator + tried));
      if (first !== undefined) {
        this.#coordinator = first.turned;
        return first.envelope;
      }
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', stop);
      stop();
    }
    this.switchCoordinator();
    const common = commonCause(refusals, causes.length, urls.length);
    if (common !== undefined) throw common;
    const message = `no node answered (${causes.join('; ')})`;
    const evidence = { nodes: urls.length, request: requestId };
    if (isLate) throw new TimedOut('no-quorum', message, { ...evidence, timedOut: 1 });
    return fail('no-quorum', message, evidence);
  }

  async #post(
    url: string,
    { accessToken, requestId }: Sender,
    body: string,
    signal: AbortSignal,
  ): Promise<Envelope> {
    const { bundle } = this.#transport;
    const response = await this.#transport.fetch(url, {
      method: 'POST',
      headers: {
        accept: ACCEPTS_CHAINS,
        authorization: `Bearer ${accessToken.reveal()}`,
        'content-type': 'application/json',
        [REQUEST_ID_HEADER]: traceparentOf(requestId),
        ...(bundle && { 'holdfast-bundle': bundle.digest }),
      },
      body,
      redirect: 'error',
      signal,
    });
    const answer: unknown = JSON.parse(fromUtf8(await readAtMost(response, ANSWER_BYTES_MAX)));
    if (response.ok) {
      const read = v.parse(envelope, answer);
      if (read.bundle !== undefined) await bundle?.hear(read.bundle, url);
      return read;
    }
    const { code, message, evidence } = v.parse(errorBody, answer).error;
    const secondsLeft = Number([...response.headers].find(([name]) => name === 'retry-after')?.[1]);
    return failAsReported(code, message, {
      ...(code === 'overloaded' && secondsLeft > 0 && { secondsLeft }),
      ...evidence,
    });
  }
}

/**
 * Returns the refusal that explains why no node answered, if there is one. A single node does not decide
 * that: one with a wrong clock refuses good access tokens, but that is not why the others are unreachable.
 */
function commonCause(
  refusals: readonly HoldfastError[],
  asked: number,
  nodes: number,
): HoldfastError | undefined {
  const final = refusals.filter(({ code }) => FINAL.has(code));
  return 2 * final.length > asked ? mostCommonCause(final, 0) : mostCommonCause(refusals, nodes / 2);
}

/**
 * Runs hedged calls: starts the next one when the last has failed, or has not answered within `hedgeMs`.
 * @returns the first result; undefined if all calls fail
 */
function hedged<T>(
  count: number,
  hedgeMs: number,
  begin: (i: number) => Promise<T | undefined>,
): Promise<T | undefined> {
  return new Promise((resolve) => {
    let started = 0;
    let open = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const end = (value: T | undefined) => {
      clearTimeout(timer);
      started = count;
      resolve(value);
    };
    const next = (): void => {
      clearTimeout(timer);
      if (started === count) {
        if (open === 0) end(undefined);
        return;
      }
      const i = started;
      started += 1;
      open += 1;
      timer = setTimeout(next, hedgeMs);
      void begin(i).then((value) => {
        open -= 1;
        if (value !== undefined) end(value);
        else next();
      });
    };
    next();
  });
}
