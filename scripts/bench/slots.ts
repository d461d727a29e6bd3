/**
 * Measures whether a node becomes slower with more slots: votes and answers per second on one token and
 * store, at several sizes, which take turns.
 */
import { PostgresServer } from '../../test/node/server/store/postgres-server.ts';
import { Child } from './child.ts';
import { closing, temporaryFolder } from './cleanup.ts';
import { IN_FLIGHT, inTurn, interleave, rateOf } from './interleave.ts';
import type { LoadResult } from './load.ts';
import { logProgress, percentile, report, round } from './report.ts';
import type { Filled, Filling } from './slots-process.ts';
import { confIn } from './softhsm.ts';

/** Pages of a node's token: the default, and enough for a million slots. */
const [PAGES, PAGES_OF_MANY, SLOTS_BY_DEFAULT] = [16, 80, 200_000];

/**
 * @param sizes numbers of slots; the first is the reference for the others, and all use the same number of
 * pages
 */
export async function slots(
  sizes: readonly number[],
  durationMs: number,
  onPostgres: boolean,
): Promise<void> {
  const pages = Math.max(...sizes) > SLOTS_BY_DEFAULT ? PAGES_OF_MANY : PAGES;
  const folders = sizes.map(() => temporaryFolder());
  const start = ({ folder }: Filling) =>
    Child.start(new URL('./slots-process.ts', import.meta.url), { SOFTHSM2_CONF: confIn(folder) });
  const postgres = onPostgres ? await PostgresServer.start() : undefined;
  const endPostgres = closing(() => postgres?.end());
  const fillings: Filling[] = [];
  for (const [at, { folder }] of folders.entries())
    fillings.push({ folder, slots: sizes[at] ?? 0, pages, database: await postgres?.database(`size_${at}`) });
  const filled: Filled[] = [];
  for (const filling of fillings) {
    logProgress(`filling ${filling.slots} slots`);
    // A process of its own, because filling takes more memory than a node ever does.
    const filler = start(filling);
    filled.push(await filler.call<Filled>('fill', filling));
    await filler.end();
  }
  const children = fillings.map(start);
  const startSeconds = await inTurn<number>(children, 'open', (at) => fillings[at]);
  logProgress(`votes and answers, ${durationMs / 1000} s each`);
  // Warm up: compile code.
  await interleave(children, 'run', durationMs / 4);
  const rates = (await interleave<LoadResult>(children, 'run', durationMs)).map(rateOf);
  const residentMiB = await inTurn<number>(children, 'close');
  for (const [at, { perSecond, latenciesMs }] of rates.entries()) {
    report('slots', {
      slots: sizes[at],
      pages,
      store: onPostgres ? 'postgres' : 'sqlite',
      votesAndAnswersPerSecond: round(perSecond),
      ofSmallest: round(perSecond / (rates[0]?.perSecond ?? 0)),
      p50Ms: percentile(latenciesMs, 0.5),
      p99Ms: percentile(latenciesMs, 0.99),
      fillSeconds: round(filled[at]?.fillSeconds ?? 0),
      startSeconds: round(startSeconds[at] ?? 0),
      databaseMiB: round(filled[at]?.databaseMiB ?? 0),
      residentMiB: residentMiB[at],
      inFlight: IN_FLIGHT,
    });
  }
  for (const child of children) await child.end();
  for (const { remove } of folders) await remove();
  await endPostgres();
}
