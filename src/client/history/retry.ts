/** Retries work after a transient failure. */
import { fail, type HoldfastError } from '#protocol/base';
import { sleep } from '../vault/transport/abort.ts';
import { isRemoteFault } from '../vault/transport/retryable.ts';

export const RETRY_DELAYS_MS: readonly number[] = [250, 1000, 4000];
/**
 * The retry delays of a restore. They are long enough for a short loss of network, as in a tunnel, because a
 * person is waiting and no scheduler starts it again.
 */
export const RESTORE_DELAYS_MS: readonly number[] = [...RETRY_DELAYS_MS, ...Array(15).fill(10_000)];

/**
 * Retries work after transient failures. The last error has the evidence `tries`, which tells an outer retry
 * loop not to repeat it.
 */
export async function withRetries<T>(
  work: (isRetry: boolean) => Promise<T>,
  delaysMs: readonly number[],
  signal: AbortSignal | undefined,
  mayRepeat: (error: HoldfastError) => boolean = () => true,
): Promise<T> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await work(tries > 1);
    } catch (thrown) {
      const error = thrown as HoldfastError;
      if (!isRemoteFault(error) || 'tries' in error.evidence || !mayRepeat(error)) throw error;
      const delayMs = delaysMs[tries - 1];
      if (delayMs === undefined) fail(error.code, error.message, { ...error.evidence, tries }, error.cause);
      if (delayMs > 0) await sleep(delayMs, signal);
    }
  }
}
