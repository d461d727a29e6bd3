/** Calls the routes of node/server/snapshot-routes.ts. */
import { refusal } from '#hsm/config';
import {
  type SnapshotOperation,
  type SnapshotReply,
  type SnapshotRequest,
  snapshotApi,
} from '#node/snapshot';
import { HttpClient } from '#platform/http';
import { readSecret } from '#platform/system';
import { decodeText, encodeText } from '#protocol/api';
import { fail, Secret } from '#protocol/base';
import type * as v from '#protocol/schema';
import { tryVerify } from '#protocol/statements';

/** One call may compare a whole store with its token. */
const TIMEOUT_MS = 30 * 60_000;

export interface SnapshotNode {
  readonly url: string;
  /** @throws `unreachable`, or the node's error */
  call<Op extends SnapshotOperation>(op: Op, body: SnapshotRequest<Op>): Promise<SnapshotReply<Op>>;
}

export interface NodeAccess {
  readonly metrics: readonly string[];
  readonly secretFile: string;
}

export function snapshotNodes({ metrics, secretFile }: NodeAccess): SnapshotNode[] {
  const secret = new Secret(readSecret(secretFile, '--secret-file'));
  if (!/^[!-~]{32,256}$/.test(secret.reveal()))
    fail(
      'configuration',
      `${secretFile}: expected 32 to 256 characters of ASCII, as from "openssl rand -hex 32"`,
    );
  const client = new HttpClient({ timeoutMs: TIMEOUT_MS });
  return [...new Set(metrics.map(originOf))].map((url) => ({
    url,
    call: async (op, body) => {
      const { request, reply }: Record<'request' | 'reply', v.Schema> = snapshotApi[op];
      const headers = { authorization: `Bearer ${secret.reveal()}` };
      const answer = await client
        .read(`${url}/snapshot/${op}`, { method: 'POST', headers, body: encodeText(request, body) })
        .catch((cause: Error) => fail('unreachable', `${url} does not answer: ${cause.message}`, {}, cause));
      const text = answer.body.toString();
      if (answer.status === 200) return decodeText(reply, text, `the answer of ${url}`) as never;
      const { error } =
        tryVerify(() => decodeText(refusal, text, 'the answer')) ??
        fail(
          'unreachable',
          `${url} answers with status ${answer.status}: it is still starting, older than release 0.5, or no metrics listener`,
        );
      return fail(error.code, `${url}: ${error.message}`, error.evidence);
    },
  }));
}

function originOf(text: string): string {
  const url = URL.parse(text);
  return url && /^https?:$/.test(url.protocol)
    ? url.origin
    : fail('configuration', '--metrics: expected a URL such as http://10.0.1.5:9464', { got: text });
}
