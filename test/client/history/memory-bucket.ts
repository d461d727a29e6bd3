/** An app's server and its bucket behind one `fetch`, for tests with fake timers. server.test.ts has the real ones. */

export const SERVER = 'https://app.invalid/history';
const BUCKET = 'https://bucket.invalid/';

/** Intercepts a request. If it returns no response, the request goes on to the bucket. */
export type Fault = (url: string, init: RequestInit) => Promise<Response | undefined> | undefined;

export class MemoryBucket {
  /** The names of all puts that were sent. */
  readonly puts: string[] = [];
  fault: Fault | undefined;
  readonly #objects = new Map<string, Uint8Array<ArrayBuffer>>();

  readonly fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const name = url.slice(BUCKET.length);
    if (init.method === 'PUT') this.puts.push(name);
    const instead = await this.fault?.(url, init);
    if (instead !== undefined) return instead;
    if (url === SERVER) {
      const { requests } = JSON.parse(String(init.body)) as { requests: { name: string }[] };
      return Response.json({
        urls: requests.map((one) => BUCKET + one.name),
        versioned: false,
        prefix: 'a/',
      });
    }
    if (init.method === 'PUT') this.#objects.set(name, new Uint8Array(init.body as Uint8Array));
    if (init.method === 'DELETE') this.#objects.delete(name);
    if (init.method !== 'GET') return new Response('');
    if (name.endsWith('/')) return new Response(this.#listing(name));
    return this.#objects.has(name)
      ? new Response(this.objectAt(url, init), { status: 206 })
      : new Response('', { status: 404 });
  };

  objectAt(url: string, { headers }: RequestInit): Uint8Array<ArrayBuffer> {
    const [first, last] = new Headers(headers).get('range')!.match(/\d+/g)!.map(Number);
    return this.#objects.get(url.slice(BUCKET.length))!.slice(first, last! + 1);
  }

  #listing(prefix: string): string {
    const contents = [...this.#objects]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size></Contents>`);
    return `<ListBucketResult><IsTruncated>false</IsTruncated>${contents.join('')}</ListBucketResult>`;
  }
}
