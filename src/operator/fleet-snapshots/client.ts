/** Calls the routes of node/server/fleet-snapshots/routes.ts. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import {
  type SnapshotOperation,
  type SnapshotReply,
  type SnapshotRequest,
  snapshotApi,
} from '#node/fleet-snapshots';
import { readSecret } from '#platform/system';
import { decodeText, encodeText } from '#protocol/api';
import { fail, Secret } from '#protocol/base';
import type * as v from '#protocol/schema';
import { REPORTED_ERA_MAX } from '#protocol/votes';
import { bearer, clientFor, type Endpoint, errorIn, pageUrl } from '../clients/node-pages.ts';

/** The timeout is long, because one call may check a node's whole store against its token. */
const TIMEOUT_MS = 30 * 60_000;

export interface SnapshotNode {
  readonly url: string;
  /**
   * Calls one of the node's snapshot routes.
   * @throws `unreachable`, or the node's error
   */
  call<Op extends SnapshotOperation>(op: Op, body: SnapshotRequest<Op>): Promise<SnapshotReply<Op>>;
}

export interface NodeAccess {
  /** The metrics listeners, each as URL or NODE=URL. */
  readonly metrics: readonly string[];
  /** A file with one secret for all nodes, or a folder with one for each. */
  readonly secretFile: string;
}

/**
 * Reads and validates a snapshot secret.
 * @param key the file's name in error messages
 */
export function readSnapshotSecret(secretFile: string, key: string): Secret<string> {
  const secret = new Secret(readSecret(secretFile, key));
  if (!/^[!-~]{32,256}$/.test(secret.reveal()))
    fail(
      'configuration',
      `${secretFile}: expected 32 to 256 characters of ASCII, as from "openssl rand -hex 32"`,
    );
  return secret;
}

export const secretFileIn = (folder: string, node: string): string => join(folder, `${node}.secret`);

export function parseListener(text: string): { readonly node: string | undefined; readonly url: string } {
  const [, node, url = text] = /^([\w.-]+)=(.*)$/.exec(text) ?? [];
  return { node, url: originOf(url) };
}

/**
 * Returns a client for each listener, with its node's secret. A listener is never asked which node it is, because
 * it could claim to be another node, and so get that node's secret.
 */
export function snapshotNodes({ metrics, secretFile }: NodeAccess): SnapshotNode[] {
  const isPerNode = statSync(secretFile, { throwIfNoEntry: false })?.isDirectory();
  return [...Map.groupBy(metrics.map(parseListener), ({ url }) => url)].map(([url, listeners]) => {
    const [node, other] = new Set(listeners.map((listener) => listener.node));
    if (!isPerNode) return snapshotNode(url, readSnapshotSecret(secretFile, '--secret-file'));
    if (node === undefined || other !== undefined)
      fail('configuration', `each node has its own secret, so name the one at ${url}: --metrics NODE=${url}`);
    return snapshotNode(url, readSnapshotSecret(secretFileIn(secretFile, node), `the secret of ${node}`));
  });
}

/**
 * Returns a client whose calls all fail, for a node that cannot be asked. Its error is then listed with those
 * of the other nodes.
 */
export const unreachableNode = (url: string, why: string): SnapshotNode => ({
  url,
  call: async () => fail('unreachable', why),
});

export function snapshotNode(endpoint: Endpoint, secret: Secret<string>): SnapshotNode {
  const client = clientFor(endpoint, TIMEOUT_MS);
  const url = pageUrl(endpoint, '');
  return {
    url,
    call: async (op, body) => {
      const { request, reply }: Record<'request' | 'reply', v.Schema> = snapshotApi[op];
      const headers = bearer(secret);
      const answer = await client
        .read(`${url}/snapshot/${op}`, { method: 'POST', headers, body: encodeText(request, body) })
        .catch((cause: Error) => fail('unreachable', `${url} does not answer: ${cause.message}`, {}, cause));
      const text = answer.body.toString();
      if (answer.status === 200) return decodeText(reply, text, `the answer of ${url}`) as never;
      const error =
        errorIn(text) ??
        fail(
          'unreachable',
          `${url} answers with status ${answer.status}: it is still starting, or is no metrics listener`,
        );
      return fail(error.code, `${url}: ${error.message}`, error.evidence);
    },
  };
}

/**
 * Asks for the latest readmission that any of these tokens has recorded.
 * @returns 0 for none
 */
export async function latestReadmission(nodes: readonly SnapshotNode[]): Promise<number> {
  const answers = await Promise.allSettled(
    nodes.map(async (node) => (await node.call('readmission', {})).entry),
  );
  const numbers = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  return Math.max(0, ...numbers.filter((number) => number <= REPORTED_ERA_MAX));
}

function originOf(text: string): string {
  const url = URL.parse(text);
  return url && /^https?:$/.test(url.protocol)
    ? url.origin
    : fail('configuration', '--metrics: expected a URL such as http://10.0.1.5:9464', { got: text });
}
