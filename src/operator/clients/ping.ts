/** Reports success or failure to a monitoring service, by the Pinging API of Healthchecks (healthchecks.io/docs/http_api). */
import { setTimeout as pause } from 'node:timers/promises';
import { HttpClient } from '#platform/http';
import { fail } from '#protocol/base';
import { describe } from '../report.ts';
import { isExample } from './https.ts';

const ANSWER_MS = 10_000;
const PAUSES_MS = [1_000, 4_000];

/** The answers, with status 200, by which Healthchecks says that it has ignored a ping. */
const IGNORED = /^OK \((not found|rate limited)\)/;

export interface PingService {
  readonly url: string;
  /** The CA certificates in PEM. By default the system's authorities. */
  readonly ca: string | undefined;
}

/**
 * Sends a ping, and tries again if it is not accepted.
 * @param text what the service shows with the ping
 * @throws `unreachable`, naming only the host, because whoever knows the URL can report success
 */
export async function ping(
  { url: address, ca }: PingService,
  hasFailed: boolean,
  text: string,
): Promise<void> {
  const url = new URL(address);
  if (isExample(url.hostname)) fail('configuration', `${url.host} is a reserved example domain`);
  if (hasFailed) url.pathname = `${url.pathname.replace(/\/$/, '')}/fail`;
  let why = await whyRefused(url, ca, text);
  for (const pauseMs of PAUSES_MS) {
    if (why === undefined) break;
    await pause(pauseMs);
    why = await whyRefused(url, ca, text);
  }
  if (why !== undefined) fail('unreachable', `${url.host} ${why}`);
}

async function whyRefused(url: URL, ca: string | undefined, body: string): Promise<string | undefined> {
  await using client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
  try {
    const headers = { 'content-type': 'text/plain; charset=utf-8' };
    const answer = await client.read(url.href, { method: 'POST', headers, body });
    const ignored = IGNORED.exec(answer.body.toString())?.[1];
    if (ignored !== undefined) return `answers "${ignored}"`;
    return answer.status < 300 ? undefined : `answers with status ${answer.status}`;
  } catch (error) {
    return `does not answer: ${describe(error).replaceAll(url.href, url.origin)}`;
  }
}
