/**
 * Measures whether a token becomes slower with more slots, if the counters are outside of it. The sizes take turns, so
 * that other programs on the machine slow all of them down alike.
 */
import { Child } from './child.ts';
import { temporaryFolder } from './closing.ts';
import type { Committed, Site } from './counters-process.ts';
import type { Loaded } from './load.ts';
import { percentile, report, round, tell } from './report.ts';
import { confIn } from './softhsm.ts';

const IN_FLIGHT = 64;
const TURN_MS = 1000;

/** @param sizes numbers of slots; the first is the reference for the others */
export async function counters(sizes: readonly number[], durationMs: number): Promise<void> {
  const folders = sizes.map(() => temporaryFolder());
  const start = ({ folder }: { readonly folder: string }) =>
    Child.start(new URL('./counters-process.ts', import.meta.url), { SOFTHSM2_CONF: confIn(folder) });
  const siteOf = (at: number): Site => ({ folder: folders[at]?.folder ?? '', slots: sizes[at] ?? 0 });
  const fillSeconds: number[] = [];
  for (const [at, folder] of folders.entries()) {
    tell(`filling ${sizes[at]} slots outside of a token`);
    // A process of its own, because filling takes more memory than a node ever does.
    const filler = start(folder);
    fillSeconds.push(round(await filler.call<number>('fill', siteOf(at))));
    await filler.end();
  }
  const children = folders.map(start);
  const inTurn = async <T>(call: string, argument: (at: number) => unknown): Promise<T[]> => {
    const answers: T[] = [];
    for (const [at, child] of children.entries()) answers.push(await child.call<T>(call, argument(at)));
    return answers;
  };
  /** @returns the results of all turns, for each size */
  const turns = async <T>(call: string): Promise<T[][]> => {
    const rounds: T[][] = [];
    const turn = { inFlight: IN_FLIGHT, durationMs: TURN_MS };
    for (let spentMs = 0; spentMs < durationMs; spentMs += TURN_MS) rounds.push(await inTurn<T>(call, () => turn));
    return sizes.map((_, at) => rounds.map((answers) => answers[at] as T));
  };
  const startSeconds = (await inTurn<number>('open', siteOf)).map(round);
  tell('commits, and then the work of recoveries');
  const committed = (await turns<Committed>('commit')).map(totalOf);
  await inTurn('start', () => undefined);
  const recovered = (await turns<Loaded>('recover')).map((loads) => ({
    perSecond: sumOf(loads, ({ done }) => done) / sumOf(loads, ({ seconds }) => seconds),
    latenciesMs: loads.flatMap(({ latenciesMs }) => latenciesMs),
    failed: loads.flatMap(({ failed }) => Object.keys(failed)),
  }));
  const residentMiB = await inTurn<number>('close', () => undefined);
  for (const [at, { perSecond, latenciesMs, failed }] of recovered.entries()) {
    if (failed.length > 0) throw new Error(`calls failed: ${failed.join(', ')}`);
    report('counters', {
      slots: sizes[at],
      recoveriesPerSecond: round(perSecond),
      ofSmallest: round(perSecond / (recovered[0]?.perSecond ?? 0)),
      batchesPerSecond: round(committed[at]?.perSecond ?? 0),
      batchesOfSmallest: round((committed[at]?.perSecond ?? 0) / (committed[0]?.perSecond ?? 0)),
      callsPerBatch: round(committed[at]?.calls ?? 0),
      p50Ms: percentile(latenciesMs, 0.5),
      p99Ms: percentile(latenciesMs, 0.99),
      fillSeconds: fillSeconds[at],
      startSeconds: startSeconds[at],
      residentMiB: residentMiB[at],
      inFlight: IN_FLIGHT,
    });
  }
  for (const child of children) await child.end();
  for (const { remove } of folders) await remove();
}

const sumOf = <T>(items: readonly T[], measure: (item: T) => number): number => items.reduce((sum, item) => sum + measure(item), 0);

function totalOf(turns: readonly Committed[]): { readonly perSecond: number; readonly calls: number } {
  const batches = sumOf(turns, (turn) => turn.batches);
  return { perSecond: batches / sumOf(turns, ({ seconds }) => seconds), calls: sumOf(turns, ({ calls }) => calls) / batches };
}
