/**
 * Fetches the fleet bundle from several nodes at once, with `GET /v1/bundle`. Returns for each node the text,
 * which has a limited size, or the reason why there is none. learn.ts verifies the texts.
 */

import { refusalIn } from '#protocol/api';
import { fromUtf8, HoldfastError, readAtMost, whyFetchFailed } from '#protocol/base';
import { BUNDLE_BYTES_MAX } from '#protocol/trust';
import type { Fetch } from '../transport/fleet-http.ts';

export type Fetched =
  | { readonly url: string; readonly text: string }
  | { readonly url: string; readonly why: string; readonly refusal: HoldfastError | undefined };

/**
 * How long to wait for the other nodes once most have answered, in milliseconds. So a node that hangs delays
 * nobody, and there are enough answers to detect a split log.
 */
const OTHERS_ANSWER_MS = 2_000;

export async function fetchBundles(
  urls: readonly string[],
  fetch: Fetch,
  limitMs: number,
): Promise<readonly Fetched[]> {
  const ended = new AbortController();
  const end = () => ended.abort(new Error('it did not answer in time'));
  const timers = [setTimeout(end, limitMs)];
  let answered = 0;
  const fetchFrom = async (base: string): Promise<Fetched> => {
    const url = `${base}/v1/bundle`;
    try {
      return { url, text: await fetchBundle(url, fetch, ended.signal) };
    } catch (error) {
      return { url, why: whyFetchFailed(error), refusal: error instanceof HoldfastError ? error : undefined };
    } finally {
      answered += 1;
      if (answered === Math.floor(urls.length / 2) + 1) timers.push(setTimeout(end, OTHERS_ANSWER_MS));
    }
  };
  try {
    return await Promise.all(urls.map(fetchFrom));
  } finally {
    for (const timer of timers) clearTimeout(timer);
  }
}

async function fetchBundle(url: string, fetch: Fetch, signal: AbortSignal): Promise<string> {
  const response = await fetch(url, { redirect: 'error', signal });
  const text = fromUtf8(await readAtMost(response, BUNDLE_BYTES_MAX + 1));
  if (response.ok) return text;
  throw refusalIn(text) ?? new Error(`it answers with status ${response.status}`);
}
