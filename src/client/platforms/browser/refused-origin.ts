/** Tells a node that refuses this page's origin from one that the browser cannot reach. */
import type { Send } from '../../vault/authority.ts';

/**
 * Adds the cause to a failed request, if the node is reachable. A browser reports both cases alike, so this asks
 * for the bundle, which nodes give to every origin.
 */
export const namingRefusedOrigin =
  (send: Send): Send =>
  async (url, init) => {
    try {
      return await send(url, init);
    } catch (error) {
      const probe = url.replace(/\/v1\/.*$/, '/v1/bundle');
      if (init.signal?.aborted || probe === url || !(await answers(probe, init))) throw error;
      const hint = `the node answers, but not to this page: its "public.origins" must list ${location.origin}`;
      throw new TypeError('Failed to fetch', { cause: new Error(hint, { cause: error }) });
    }
  };

async function answers(url: string, { signal }: RequestInit): Promise<boolean> {
  try {
    await (await fetch(url, { signal: signal ?? null })).body?.cancel();
    return true;
  } catch {
    return false;
  }
}
