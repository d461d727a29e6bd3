/**
 * Measures how many shares the HSM evaluates in a second, on one thread and on several at once, and how many
 * commits it takes. Some modules gain nothing from more threads.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { COMMITS_MAX } from '../../counters/counter-store.ts';
import { JOURNAL_ENTRY_BYTES } from '../../counters/entry.ts';
import { MERKLE_ROOT_BYTES } from '../../counters/objects.ts';
import { commitsIn } from '../../counters/pages/page-store.ts';
import type { OpenConfig } from '../../pkcs11/binding/find.ts';
import type { Session } from '../../pkcs11/binding/pkcs11.ts';
import { findKey } from '../../pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../../pkcs11/keys/roles.ts';
import { sign } from '../../pkcs11/keys/sign.ts';
import type { ShareSuite } from '../../pkcs11/shares/share.ts';
import { POOL_DEFAULTS } from '../../pkcs11/token.ts';
import { TEST_MESSAGE, tryNodeKeys } from '../node-keys.ts';
import { type Check, type CheckResult, runCheck } from './result.ts';
import { create } from './storage.ts';

const THREADS = [1, 2, 4] as const;
const WINDOW_MS = 250;
/** Recoveries a second at which a node's own CPU is the limit. */
const RECOVERIES_MAX = 100;
const ADVISED_MAX = 32;

export interface SpeedTestOptions extends Pick<OpenConfig, 'module' | 'initString'> {
  readonly slot: number;
  readonly pin: string;
  readonly suite: ShareSuite;
}

/** A thread's result at the end of its measurement. */
export type SpeedTestResult = { readonly perSecond: number } | { readonly refused: string };

export async function measureEvaluations(options: SpeedTestOptions): Promise<CheckResult> {
  const threads = Array.from({ length: Math.max(...THREADS) }, () => {
    return new Worker(new URL('./speed-thread.ts', import.meta.url), { workerData: options });
  });
  await using running = new AsyncDisposableStack();
  for (const thread of threads) running.use(thread);
  await Promise.all(threads.map((thread) => once(thread, 'message')));
  const rates: Record<string, number> = {};
  for (const count of THREADS) {
    const answers = await Promise.all(threads.slice(0, count).map(run));
    const refused = answers.find((answer) => 'refused' in answer);
    if (refused !== undefined)
      return { works: false, found: `${count} threads at once: ${refused.refused}`, numbers: rates };
    const rate = answers.reduce((sum, answer) => sum + ('perSecond' in answer ? answer.perSecond : 0), 0);
    rates[`threads${count}`] = Math.ceil(rate);
  }
  const summary = THREADS.map((count) => `${rates[`threads${count}`]} a second with ${count}`).join(', ');
  const tokenSessions = adviseSessions(rates['threads1'] ?? 1, rates['threads4'] ?? 1);
  const found = `${summary} threads; set tokenSessions to ${tokenSessions}`;
  return { works: true, found, numbers: { ...rates, tokenSessions } };
}

/**
 * Returns how many sessions keep a node from waiting for its HSM. A recovery takes a session about as long as one
 * evaluation: a node evaluates a share in only some recoveries, but signs in all of them.
 * @param withOne and `withFour` are evaluations a second, by the number of sessions
 */
export function adviseSessions(withOne: number, withFour: number): number {
  const { workers } = POOL_DEFAULTS;
  // If four sessions are not twice as fast as one, more would only wait for each other.
  if (withFour < 2 * withOne) return workers;
  return Math.min(ADVISED_MAX, Math.max(workers, Math.ceil(RECOVERIES_MAX / withOne)));
}

async function run(thread: Worker): Promise<SpeedTestResult> {
  thread.postMessage(WINDOW_MS);
  const [answer] = (await once(thread, 'message')) as [SpeedTestResult];
  return answer;
}

/** Uses the keys of the node that the token belongs to, with too few calls to slow that node. */
export function checkOwnKeys(session: Session, suite: ShareSuite): Check[] {
  const signatures = 20;
  return [
    runCheck("the node's keys", true, () => {
      tryNodeKeys(session, suite);
      return {
        works: true,
        found: 'they sign, tag, and open and evaluate a share; its counters are only read',
      };
    }),
    runCheck('calls a second', false, () => {
      const key = findKey(session, NODE_KEYS.identity);
      const start = performance.now();
      for (let done = 0; done < signatures; done += 1) sign(session, key, 'p256-sign', TEST_MESSAGE);
      const calls = Math.round((signatures * 1000) / (performance.now() - start));
      return { works: true, found: `${calls} signatures, one at a time`, numbers: { calls } };
    }),
  ];
}

/** Writes and destroys objects of the size of a full journal object. */
export function measureCommits(session: Session, bytesMax: number): CheckResult {
  const commits = Math.min(COMMITS_MAX, commitsIn(bytesMax));
  const bytes = commits * JOURNAL_ENTRY_BYTES;
  const objects = rateOf(session, bytes);
  return {
    works: true,
    found: `${objects} objects of ${bytes} bytes a second, each with up to ${commits} commits`,
    numbers: { objects },
  };
}

/**
 * Like `measureCommits`, for counters outside of the token (src/hsm/counters/tree). Then each batch writes
 * one small object.
 */
export function measureRootWrites(session: Session): CheckResult {
  const batches = rateOf(session, MERKLE_ROOT_BYTES);
  const found = `${batches} batches a second, each with up to ${COMMITS_MAX} commits; the disk limits the accounts`;
  return { works: true, found, numbers: { batches } };
}

/** @returns how many objects of this size the HSM makes and destroys in a second */
function rateOf(session: Session, bytes: number): number {
  const value = new Uint8Array(bytes);
  const start = performance.now();
  let done = 0;
  while (performance.now() - start < WINDOW_MS) {
    session.destroy(create(session, value));
    done += 1;
  }
  return Math.round((done * 1000) / (performance.now() - start));
}
