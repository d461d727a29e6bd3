/** Gets signed URLs with few calls: it batches concurrent requests, prefetches likely URLs, and reuses URLs. */
import { sleep } from '../../vault/transport/abort.ts';
import { BATCH_MAX, type SigningRequest, URL_LIFETIME_MS } from './signing-api.ts';

type SignAll = (
  requests: readonly SigningRequest[],
  signal: AbortSignal | undefined,
) => Promise<readonly string[]>;

interface Batch {
  readonly requests: Map<string, SigningRequest>;
  readonly urls: Promise<ReadonlyMap<string, string>>;
}

const keyOf = ({ operation, name, continuationToken = '' }: SigningRequest): string =>
  `${operation} ${name} ${continuationToken}`;

export class UrlBatcher {
  readonly #signAll: SignAll;
  readonly #signed = new Map<string, { readonly url: string; readonly atMs: number }>();
  readonly #expected = new Map<string, SigningRequest>();
  /** The batches being collected, one for each signal, because the abort of one call must not end another. */
  readonly #gathering = new Map<AbortSignal | undefined, Batch>();

  constructor(signAll: SignAll) {
    this.#signAll = signAll;
  }

  /**
   * Notes a request that is likely to come, so that the next batch gets its URL too. It starts no batch
   * itself.
   */
  expect(request: SigningRequest): void {
    const key = keyOf(request);
    if (this.#expected.size < BATCH_MAX && this.#validUrl(key) === undefined)
      this.#expected.set(key, request);
  }

  forget(request: SigningRequest): void {
    this.#signed.delete(keyOf(request));
  }

  async urlOf(request: SigningRequest, signal: AbortSignal | undefined): Promise<string | undefined> {
    const key = keyOf(request);
    const cached = this.#validUrl(key);
    if (cached !== undefined) return cached;
    let batch = this.#gathering.get(signal);
    if (batch === undefined || batch.requests.size === BATCH_MAX) {
      const requests = new Map<string, SigningRequest>();
      batch = { requests, urls: this.#sendSoon(requests, signal) };
      this.#gathering.set(signal, batch);
    }
    batch.requests.set(key, request);
    return (await batch.urls).get(key);
  }

  #validUrl(key: string): string | undefined {
    const found = this.#signed.get(key);
    return found && Math.abs(Date.now() - found.atMs) < URL_LIFETIME_MS / 2 ? found.url : undefined;
  }

  async #sendSoon(
    requests: Batch['requests'],
    signal: AbortSignal | undefined,
  ): Promise<Map<string, string>> {
    await sleep(0, undefined);
    this.#gathering.delete(signal);
    for (const [key, request] of this.#expected)
      if (requests.size < BATCH_MAX && this.#validUrl(key) === undefined) requests.set(key, request);
    this.#expected.clear();
    for (const key of this.#signed.keys()) if (this.#validUrl(key) === undefined) this.#signed.delete(key);

    const atMs = Date.now();
    const signed = await this.#signAll([...requests.values()], signal);
    const urls = new Map([...requests.keys()].map((key, at) => [key, signed[at] ?? '']));
    for (const [key, url] of urls)
      if (url && requests.get(key)?.operation !== 'put') this.#signed.set(key, { url, atMs });
    return urls;
  }
}
