/** Load in a closed loop, where a worker begins its next task when the last is done, and in an open one. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface LoadResult {
  readonly done: number;
  readonly seconds: number;
  /** Duration of each task that was done, in milliseconds. */
  readonly latenciesMs: readonly number[];
  /** Number of failures, by their messages. */
  readonly failed: Readonly<Record<string, number>>;
}

/** @throws if a task failed. Otherwise a fleet that refuses everything would look fast, or small. */
export function requireAllDone({ failed }: LoadResult): void {
  if (Object.keys(failed).length > 0) throw new Error(`calls failed: ${JSON.stringify(failed)}`);
}

/**
 * @param next returns the next task of a worker, or undefined if there is none left
 * @param durationMs no task begins after this time
 */
export async function load(
  workers: number,
  next: (worker: number) => (() => Promise<unknown>) | undefined,
  durationMs = Number.POSITIVE_INFINITY,
): Promise<LoadResult> {
  const latenciesMs: number[] = [];
  const failed: Record<string, number> = {};
  const beganMs = performance.now();
  const work = async (worker: number): Promise<void> => {
    for (let piece = next(worker); piece !== undefined; piece = next(worker)) {
      const pieceMs = performance.now();
      if (pieceMs - beganMs >= durationMs) return;
      try {
        await piece();
        latenciesMs.push(performance.now() - pieceMs);
      } catch (error) {
        note(failed, error);
      }
    }
  };
  await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
  return { done: latenciesMs.length, seconds: (performance.now() - beganMs) / 1000, latenciesMs, failed };
}

function note(failed: Record<string, number>, error: unknown): void {
  const why = error instanceof Error ? error.message.slice(0, 160) : String(error);
  failed[why] = (failed[why] ?? 0) + 1;
}

/** A node's refusal of a request for lack of capacity. */
export class Refused extends Error {
  readonly afterMs: number;

  constructor(afterMs: number) {
    super('overloaded');
    this.afterMs = afterMs;
  }
}

export interface OpenLoadResult extends LoadResult {
  readonly refusalsMs: readonly number[];
}

/** Begins tasks at a fixed rate, however long they take. */
export async function openLoad(
  perSecond: number,
  durationMs: number,
  task: () => Promise<unknown>,
): Promise<OpenLoadResult> {
  const [latenciesMs, refusalsMs]: [number[], number[]] = [[], []];
  const failed: Record<string, number> = {};
  const beganMs = performance.now();
  const tasks: Promise<unknown>[] = [];
  for (let dueMs = beganMs; dueMs < beganMs + durationMs; dueMs += 1000 / perSecond) {
    const leftMs = dueMs - performance.now();
    if (leftMs > 0) await sleep(leftMs);
    tasks.push(
      task().then(
        () => latenciesMs.push(performance.now() - dueMs),
        (error) => (error instanceof Refused ? refusalsMs.push(error.afterMs) : note(failed, error)),
      ),
    );
  }
  await Promise.all(tasks);
  return {
    done: latenciesMs.length,
    seconds: (performance.now() - beganMs) / 1000,
    latenciesMs,
    failed,
    refusalsMs,
  };
}
