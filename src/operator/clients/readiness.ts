/** Queries the readiness endpoints of a fleet's nodes and services. */
import { HttpClient } from '#platform/http';
import * as v from '#protocol/schema';

/** The timeout of a readiness request. A healthy program answers much sooner. */
const READINESS_TIMEOUT_MS = 2000;

/**
 * Makes a client with a short timeout.
 * @param ca the authority of the programs' TLS certificates, by default those of the system
 */
export const probeClient = (ca: string | undefined): HttpClient =>
  new HttpClient({ tls: { ca }, timeoutMs: READINESS_TIMEOUT_MS });

/**
 * The fields that the CLI shows from the readiness answers of nodes (codec/health-api.ts, `readiness`) and of the
 * account service.
 */
const answer = v.object({
  membership: v.optional(v.string()),
  inReach: v.optional(v.int()),
  quorum: v.optional(v.int()),
  measurement: v.optional(v.string()),
});

/**
 * Asks a program for its state.
 * @param url address that answers 200 when the program is ready
 * @throws if it does not answer
 */
export async function fetchReadiness(
  url: string,
  client: HttpClient,
): Promise<v.Output<typeof answer> & { readonly ready: boolean }> {
  const { status, body } = await client.read(url);
  return { ...v.parse(answer, JSON.parse(body.toString())), ready: status === 200 };
}

const REACH_TIMEOUT_MS = 10_000;

/**
 * Returns the listeners that answer quickly. Counts and imports may take minutes, so their own timeouts are too
 * long to detect a listener behind a firewall.
 */
export async function reachableListeners(urls: readonly string[]): Promise<string[]> {
  const client = new HttpClient({ timeoutMs: REACH_TIMEOUT_MS });
  const answers = await Promise.allSettled(
    [...new Set(urls)].map(async (url) => {
      await client.read(new URL('/ready', url).href);
      return url;
    }),
  );
  await client.close();
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
}
