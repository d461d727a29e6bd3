/** Tests histories over HTTP, on a network that is unavailable or stalls. The timers are fake. */
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type HistoryProgress, serverStorage } from '../../../src/client/history.ts';
import { isRetryable } from '../../../src/client/index.ts';
import { type Fault, MemoryBucket, SERVER } from './memory-bucket.ts';
import { contentOf, photos, restored, Site } from './site.ts';

const ITEMS = photos(3, 20_000);
const NEVER = new Promise<never>(() => undefined);

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }));
afterEach(() => void vi.useRealTimers());

/** Awaits the work, and advances the fake timers whenever nothing else can happen. */
async function timed<T>(work: Promise<T>): Promise<T> {
  let isOver = false;
  const end = () => {
    isOver = true;
  };
  work.then(end, end);
  while (!isOver) await vi.advanceTimersToNextTimerAsync();
  return work;
}

function historyIn(bucket: MemoryBucket, options = {}) {
  const storage = serverStorage({ url: SERVER, fetch: bucket.fetch, sha256: () => new Uint8Array(32) });
  return new Site().device({ storage, retryDelaysMs: undefined as never, ...options });
}

async function filledBucket(): Promise<MemoryBucket> {
  const bucket = new MemoryBucket();
  await timed(historyIn(bucket).backup(ITEMS));
  return bucket;
}

const restore = (bucket: MemoryBucket, options = {}) =>
  timed(historyIn(bucket, options).open().then(restored));

/** Runs the test once for each request, with the fault at that request. */
async function atEachRequest(test: (at: (fault: Fault) => Fault) => Promise<void>): Promise<void> {
  for (let position = 0; ; position += 1) {
    let requests = 0;
    await test((fault) => (url, init) => (requests++ === position ? fault(url, init) : undefined));
    if (requests <= position) return expect(position).toBeGreaterThan(5);
  }
}

it.each([
  ['refused', () => Promise.reject(new TypeError('fetch failed'))],
  ['silent', () => NEVER],
])('restore survives two minutes of %s connections, starting at any request', async (_, fault) => {
  const bucket = await filledBucket();
  await atEachRequest(async (at) => {
    let untilMs = 0;
    const begin = at(() => {
      untilMs = Date.now() + 120_000;
      return undefined;
    });
    bucket.fault = (url, init) => begin(url, init) ?? (Date.now() < untilMs ? fault() : undefined);
    expect(await restore(bucket)).toEqual(contentOf(ITEMS));
  });
});

it('restore fails as retryable when its retry delays are used up, and honours those of the app', async () => {
  const bucket = await filledBucket();
  bucket.fault = () => Promise.reject(new TypeError('fetch failed'));
  for (const [retryDelaysMs, seconds] of [
    [undefined, 155],
    [[7_000], 7],
  ] as const) {
    const beganMs = Date.now();
    await expect(restore(bucket, { retryDelaysMs })).rejects.toSatisfy(isRetryable);
    expect(Math.floor((Date.now() - beganMs) / 1000)).toBe(seconds);
  }
});

it('backup retries any stalled request within 30 seconds, and puts no object twice', () =>
  atEachRequest(async (at) => {
    const bucket = new MemoryBucket();
    bucket.fault = at(() => NEVER);
    const beganMs = Date.now();
    await timed(historyIn(bucket).backup(ITEMS));
    expect(Date.now() - beganMs).toBeLessThan(30_000);
    expect(new Set(bucket.puts).size).toBe(bucket.puts.length);
    bucket.fault = undefined;
    expect(await restore(bucket)).toEqual(contentOf(ITEMS));
  }));

/**
 * Makes uploads share a link of this rate. They show no progress until they have arrived.
 * @returns the sizes of the uploads that were aborted
 */
function limitUplink(bucket: MemoryBucket, kbitPerSecond: number): number[] {
  const aborted: number[] = [];
  let underWay = 0;
  async function upload(bytes: number, signal: RequestInit['signal']): Promise<undefined> {
    underWay += 1;
    for (let left = bytes; left > 0 && !signal?.aborted; left -= (kbitPerSecond * 125) / underWay)
      await new Promise((resolve) => setTimeout(resolve, 1000));
    underWay -= 1;
    if (!signal?.aborted) return undefined;
    aborted.push(bytes);
    throw new TypeError('fetch failed');
  }
  bucket.fault = (_, { method, body, signal }) =>
    method === 'PUT' ? upload((body as Uint8Array).length, signal) : undefined;
  return aborted;
}

const backUpWithClock = (bucket: MemoryBucket, items: typeof ITEMS) =>
  timed(historyIn(bucket, { clock: Date.now }).backup(items));

it('backup keeps its packs so small that none times out at 80 kbit/s', async () => {
  const bucket = new MemoryBucket();
  const aborted = limitUplink(bucket, 80);
  await backUpWithClock(bucket, photos(40, 280_000));
  expect(aborted).toEqual([]);
});

it('backup succeeds at 32 kbit/s, where even a one-chunk pack exceeds the upload timeout', async () => {
  const bucket = new MemoryBucket();
  const aborted = limitUplink(bucket, 32);
  const items = photos(3, 1 << 20);
  const requests = vi.fn(bucket.fault);
  bucket.fault = requests;
  await backUpWithClock(bucket, items);
  expect(aborted).toHaveLength(1);
  // If the chunks still named the aborted pack, a second try would search the other packs for them.
  expect(requests.mock.calls.filter(([url, { method }]) => method === 'GET' && /packs\/./.test(url))).toEqual(
    [],
  );
  expect(await restore(bucket)).toEqual(contentOf(items));
});

it('backup aborts stalled uploads again once an upload has finished in time', async () => {
  const bucket = new MemoryBucket();
  const putsAtMs: number[] = [];
  // The first upload is overdue, and its retry is in time. The third stalls.
  bucket.fault = (_, { method }) =>
    method === 'PUT' && [1, 3].includes(putsAtMs.push(Date.now())) ? NEVER : undefined;
  await timed(historyIn(bucket).backup(ITEMS));
  expect(putsAtMs[3]! - putsAtMs[2]!).toBeLessThan(30_000);
});

it('backup still fills its packs at 4 Mbit/s', async () => {
  const bucket = new MemoryBucket();
  limitUplink(bucket, 4000);
  await backUpWithClock(bucket, photos(16, 1 << 20));
  expect(bucket.puts.filter((name) => name.startsWith('packs/')).length).toBeLessThan(12);
});

/** Delivers the first download of a pack in ten pieces. */
function trickle(bucket: MemoryBucket, pauseMs: (piece: number) => number): () => number {
  let downloads = 0;
  bucket.fault = (url, init) => {
    if (!/packs\/./.test(url) || downloads++ > 0) return undefined;
    const whole = bucket.objectAt(url, init);
    const size = Math.ceil(whole.length / 10);
    async function* pieces() {
      for (let piece = 0; piece < 10; piece += 1) {
        await new Promise((resolve) => setTimeout(resolve, pauseMs(piece)));
        yield whole.subarray(piece * size, (piece + 1) * size);
      }
    }
    return Promise.resolve(new Response(pieces() as never, { status: 206 }));
  };
  return () => downloads;
}

it.each([
  ['keeps a slow download', () => 15_000, 0],
  ['replaces a download that stops halfway', (piece: number) => (piece < 5 ? 0 : 29_000), 1],
])('restore %s', async (_, pauseMs, repeats) => {
  const bucket = await filledBucket();
  const snapshot = await timed(historyIn(bucket).open());
  const downloads = trickle(bucket, pauseMs);
  expect(await timed(restored(snapshot))).toEqual(contentOf(ITEMS));
  expect(downloads()).toBe(1 + repeats);
});

it('a request is not aborted while it is queued behind an advancing download, as in a browser', async () => {
  const bucket = await filledBucket();
  const snapshot = await timed(historyIn(bucket, { retryDelaysMs: [0] }).open());
  trickle(bucket, () => 15_000);
  const slowly = bucket.fault!;
  const first = snapshot.read('media/0');
  bucket.fault = (url, init) =>
    slowly(url, init) ?? (url === SERVER ? undefined : first.then(() => undefined));
  await timed(Promise.all([first, snapshot.read('media/1')]));
  expect(await first).toEqual(new Uint8Array(ITEMS[0]!.data));
});

it('restore waits for a slow download if fetch has no streams to show progress', async () => {
  const bucket = await filledBucket();
  bucket.fault = (url) =>
    /packs\/./.test(url) ? new Promise((resolve) => setTimeout(resolve, 100_000)) : undefined;
  const fetch = async (url: string, init: RequestInit) =>
    Object.defineProperty(await bucket.fetch(url, init), 'body', { value: undefined });
  const storage = serverStorage({ url: SERVER, fetch });
  expect(await restore(bucket, { storage, retryDelaysMs: [] })).toEqual(contentOf(ITEMS));
});

it('onProgress reports totalBytes before the first byte, and ends at that total', async () => {
  const site = new Site();
  const history = site.device();
  async function totalsOf(call: (options: { onProgress(p: HistoryProgress): void }) => Promise<unknown>) {
    const seen: HistoryProgress[] = [];
    await call({ onProgress: (progress) => seen.push(progress) });
    expect(seen.every(({ bytes, totalBytes }) => bytes <= totalBytes)).toBe(true);
    expect(seen.at(-1)?.totalBytes).toBe(seen.at(-1)?.bytes);
    return [seen.find(({ bytes }) => bytes > 0)?.totalBytes, seen.at(-1)?.totalBytes];
  }
  const sized = { name: 'sized', data: () => new Uint8Array(500), size: async () => 500 };
  const unsized = { name: 'unsized', data: () => new Uint8Array(70) };
  const items = [sized, ...ITEMS, unsized];
  expect(await totalsOf((call) => history.backup(items, call))).toEqual([60_500, 60_570]);
  expect(await totalsOf((call) => history.backup(items, call))).toEqual([60_500, 570]);
  const snapshot = await history.open();
  const drain = (_: unknown, pieces: AsyncIterable<Uint8Array>) => buffer(pieces);
  expect(await totalsOf((call) => snapshot.restore(drain, { ...call, offset: () => 10 }))).toEqual([
    60_520, 60_520,
  ]);
  expect(await totalsOf((call) => snapshot.read('media/1', call))).toEqual([20_000, 20_000]);
  for (const pack of site.names('packs/')) site.flip(pack, 30_000);
  expect(await totalsOf((call) => snapshot.restore(drain, call))).toEqual([60_570, 40_570]);
});
