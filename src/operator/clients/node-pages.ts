/** Reads a node's operator endpoints, at its metrics listener or over TLS at its public listener. */
import { refusal } from '#hsm/config';
import { OPERATOR_PATH } from '#node/fleet-snapshots';
import { HttpClient } from '#platform/http';
import { decodeText } from '#protocol/api';
import { fail, type Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { tryVerify } from '#protocol/statements';
import { describe } from '../report.ts';

const ANSWER_MS = 10_000;

export interface TlsEndpoint {
  /** The node's public URL. */
  readonly url: string;
  /** The CA certificates in PEM. By default the system's authorities. */
  readonly ca: string | undefined;
  readonly secret: Secret<string>;
}

/** A node's public TLS endpoint or, as a string, any URL of its metrics listener. */
export type Endpoint = string | TlsEndpoint;

export const pageUrl = (endpoint: Endpoint, path: string): string =>
  typeof endpoint === 'string'
    ? new URL(endpoint).origin + path
    : endpoint.url.replace(/\/$/, '') + OPERATOR_PATH + path;

export const clientFor = (endpoint: Endpoint, timeoutMs: number): HttpClient =>
  new HttpClient({
    timeoutMs,
    ...(typeof endpoint !== 'string' && { tls: { ca: endpoint.ca }, proxy: true }),
  });

export const bearer = (secret: Secret<string>) => ({ authorization: `Bearer ${secret.reveal()}` });

/** An error's body, which may have more fields, because the public listener adds advice for users. */
const errorBody = v.object({ error: v.object(refusal.entries.error.entries) });

export const errorIn = (text: string) => tryVerify(() => decodeText(errorBody, text, 'the answer'))?.error;

/** Returns the answer, whatever its status. @throws if the node does not answer */
export async function readPage(
  endpoint: Endpoint,
  path: string,
  timeoutMs = ANSWER_MS,
): Promise<{ status: number; text: string }> {
  await using client = clientFor(endpoint, timeoutMs);
  // Send the secret only to a TLS endpoint. The URL of a metrics listener may contain a password for a proxy
  // instead.
  const answer =
    typeof endpoint === 'string'
      ? client.read(new URL(path, endpoint).href)
      : client.read(pageUrl(endpoint, path), { headers: bearer(endpoint.secret) });
  const { status, body } = await answer;
  return { status, text: body.toString() };
}

/**
 * Whether the node serves its operator routes. It asks without the secret, so that a TLS-terminating load balancer
 * does not see the secret if the routes are disabled.
 */
async function hasOperatorRoutes(endpoint: TlsEndpoint): Promise<boolean> {
  await using client = clientFor(endpoint, ANSWER_MS);
  const { status } = await client.read(pageUrl(endpoint, '/health'));
  if (status >= 500) fail('unreachable', `status ${status}`);
  return status !== 404;
}

/**
 * Probes an endpoint, and returns why it cannot be used, if so. Snapshots and counts may take minutes, so their own
 * timeouts are too long to detect a host that is off.
 */
export async function whyUnusable(endpoint: TlsEndpoint): Promise<string | undefined> {
  const { url } = endpoint;
  try {
    if (!(await hasOperatorRoutes(endpoint)))
      return `${url} does not serve ${OPERATOR_PATH}: it needs "public.operatorRoutes", so install its folder of hosts`;
    const { status, text } = await readPage(endpoint, '/health');
    return status === 200 ? undefined : `${url}: ${errorIn(text)?.message ?? `status ${status}`}`;
  } catch (error) {
    return `${url} does not answer: ${describe(error)}`;
  }
}
