/** Asks a node for its health, for connections.ts. */
import { setTimeout as sleep } from 'node:timers/promises';
import { request } from 'undici';
import { serve } from './child.ts';
import { type ConnectionOptions, visitsOver } from './dispatchers.ts';
import { type LoadResult, load } from './load.ts';

interface Asking {
  readonly inFlight: number;
  readonly everyMs: number;
  readonly durationMs: number;
}

let ask: () => Promise<unknown>;

serve({
  prepare: async ({ url, ...options }: ConnectionOptions & { readonly url: string }): Promise<void> => {
    const visit = visitsOver(options);
    ask = () => visit(async (dispatcher) => (await request(url, { dispatcher })).body.dump());
    await ask();
  },
  ask: ({ inFlight, everyMs, durationMs }: Asking): Promise<LoadResult> =>
    load(inFlight, () => () => Promise.all([ask(), sleep(everyMs)]), durationMs),
});
