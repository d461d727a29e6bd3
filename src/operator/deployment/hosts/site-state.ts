/** Asks a site's node at its public address, which every deployment file has. */
import { HttpClient, type HttpResponse, isRefusedByServer } from '#platform/http';
import { decodeText, nodeStatement } from '#protocol/api';
import { type Id, systemRandom, toHex } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { decodeMessage } from '#protocol/statements';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import { hostOf, isExample } from '../../clients/https.ts';
import type { Deployment } from '../deployment.ts';
import { readAuthority } from '../layout.ts';

const ANSWER_MS = 10_000;

type Outcome = HttpResponse<Buffer> | 'refused' | 'unreachable';

async function request({ at, tls, sites }: Deployment, name: string, path: string): Promise<Outcome> {
  const url = sites.find((site) => site.name === name)?.url;
  if (url === undefined || isExample(hostOf(url))) return 'unreachable';
  const ca = tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile');
  const client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
  const outcome = await client
    .read(`${url}${path}`)
    .catch((error: Error): Outcome => (isRefusedByServer(error) ? 'refused' : 'unreachable'));
  await client.close();
  return outcome;
}

/** @returns undefined unless it answers with status 200 */
async function ask(deployment: Deployment, name: string, path: string): Promise<string | undefined> {
  const outcome = await request(deployment, name, path);
  return typeof outcome === 'object' && outcome.status === 200 ? outcome.body.toString() : undefined;
}

/** Whether its host says that nothing listens. A node that is only out of reach may still serve others. */
export async function isStopped(deployment: Deployment, name: string): Promise<boolean> {
  return (await request(deployment, name, '/ready')) === 'refused';
}

/** A ready node has a token that works, and a quorum in reach. Silence proves nothing. */
export async function isReady(deployment: Deployment, name: string): Promise<boolean> {
  return (await ask(deployment, name, '/ready')) !== undefined;
}

/** The digest of the entry that it runs with. This finds an outdated folder, and no liar, so nothing is verified. */
export async function runningEntry(deployment: Deployment, name: string): Promise<Id | undefined> {
  const text = await ask(deployment, name, `/v1/live?nonce=${toHex(systemRandom(32))}`);
  if (text === undefined) return undefined;
  return decodeMessage('node/live', decodeText(nodeStatement, text, `the answer of ${name}`).signed.bytes)
    .entry;
}

/** The entry of the bundle that a node of a logged fleet serves, unverified as above. */
export async function servedEntry(deployment: Deployment, name: string): Promise<FleetEntry | undefined> {
  const text = await ask(deployment, name, '/v1/bundle');
  return text === undefined ? undefined : parseSignedEntry(parseBundle(text).entry).entry;
}
