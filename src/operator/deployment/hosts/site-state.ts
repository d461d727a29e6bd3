/** Queries the state of a site's node at its public URL, which every deployment file has. */
import { HttpClient, type HttpResponse } from '#platform/http';
import { decodeText, nodeStatement } from '#protocol/api';
import { type Id, systemRandom, toHex } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { ProxyError } from '#protocol/proxy';
import { decodeMessage } from '#protocol/statements';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import { hostOf, isExample } from '../../clients/https.ts';
import type { Deployment } from '../deployment.ts';
import { readAuthority } from '../layout.ts';

const ANSWER_MS = 10_000;

type Outcome = HttpResponse<Buffer> | 'refused' | 'unreachable';

/** Whether the server itself refused the connection. A proxy that is down gives the same error code. */
const isRefusedByServer = (error: Error & { code?: string }): boolean =>
  error.code === 'ECONNREFUSED' && !(error instanceof ProxyError);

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

/**
 * Fetches a path from a site's node.
 * @returns undefined unless the node answers with status 200
 */
async function ask(deployment: Deployment, name: string, path: string): Promise<string | undefined> {
  const outcome = await request(deployment, name, path);
  return typeof outcome === 'object' && outcome.status === 200 ? outcome.body.toString() : undefined;
}

/**
 * Whether the site's host refuses the connection. A node that is merely unreachable from here may still serve
 * others.
 */
export async function isStopped(deployment: Deployment, name: string): Promise<boolean> {
  return (await request(deployment, name, '/ready')) === 'refused';
}

/** Whether the node reports a working token and a reachable quorum. `false` does not prove that it has stopped. */
export async function isReady(deployment: Deployment, name: string): Promise<boolean> {
  return (await ask(deployment, name, '/ready')) !== undefined;
}

/**
 * Returns the digest of the entry that the node runs with. No signature is verified, because this looks for an
 * outdated folder, not for a lying node.
 */
export async function runningEntry(deployment: Deployment, name: string): Promise<Id | undefined> {
  const text = await ask(deployment, name, `/v1/live?nonce=${toHex(systemRandom(32))}`);
  if (text === undefined) return undefined;
  return decodeMessage('node/live', decodeText(nodeStatement, text, `the answer of ${name}`).signed.bytes)
    .entry;
}

/** Returns the entry in the bundle that a node of a logged fleet serves. As in `runningEntry`, nothing is verified. */
export async function servedEntry(deployment: Deployment, name: string): Promise<FleetEntry | undefined> {
  const text = await ask(deployment, name, '/v1/bundle');
  return text === undefined ? undefined : parseSignedEntry(parseBundle(text).entry).entry;
}
