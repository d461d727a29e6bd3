/**
 * Plays the seeds, and the sequences that fuzzing kept, at both listeners. `npm run fuzz -- listeners` looks
 * for more.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { publicOperations } from '../../../src/protocol/codec/client-api.ts';
import { peerOperations } from '../../../src/protocol/codec/peer-api.ts';
import { SEEDS } from './seeds.ts';
import { play } from './sequence.ts';
import { openSite } from './site.ts';

const CORPUS = join(import.meta.dirname, '../corpus/listeners');
const site = await openSite();
afterAll(() => site.close());

it('the fuzzing seeds get an answer from every operation of both listeners', async () => {
  const served: string[] = [];
  for (const seed of Object.values(SEEDS)) served.push(...(await play(site, seed)).served);
  const paths = [
    ...publicOperations.map((name) => `/v1/${name}`),
    ...Object.keys(peerOperations).map((name) => `/peer/v1/${name}`),
  ];
  expect(new Set(served)).toEqual(new Set(paths));
});

it.for([
  ['recovery', 0, { tried: 3, cleared: 1 }, false],
  ['lock', 0, { tried: 2, locked: true }, true],
  ['false lock', 0, { cleared: 2, locked: false }, false],
  ['catch-up', 0, { active: 1, tried: 1 }, false],
  ['replacement', 0, { active: 3 }, false],
  ['takeover', 0, { active: 2 }, false],
  ['other ways', 4, { tried: 1 }, false],
  ['other ways', 5, { active: 1 }, false],
  ['damage', 0, { voted: 1, active: 0 }, false],
] as const)(
  'a fuzzing seed brings the node into the expected state: %s, deal %i',
  async ([name, deal, counters, holdsLock]) => {
    const { slot } = (await play(site, SEEDS[name])).account.deal(deal).registration;
    expect(await site.node.body.token.counters.read(slot)).toMatchObject(counters);
    expect((await site.node.driver.load(slot))?.lock !== undefined).toBe(holdsLock);
  },
);

it.for(readdirSync(CORPUS))('a sequence from the corpus breaks no rule: %s', async (file) => {
  await expect(play(site, readFileSync(join(CORPUS, file)))).resolves.toBeDefined();
});
