/** Speaks to the agent of an appliance (src/node/appliance/listener.ts). */
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { Readable } from 'node:stream';
import { refusal } from '#hsm/config';
import { readBody } from '#platform/http';
import { heldToken, parseQuote, type Quote } from '#protocol/attestation';
import { fail, HoldfastError, type Id, idFromBytes, parseJsonText, systemRandom } from '#protocol/base';
import * as v from '#protocol/schema';

export const agentStatus = v.object({
  image: v.string(),
  serial: v.int(),
  state: v.string(),
  settled: v.boolean(),
  given: v.array(v.object({ index: v.int(), custodian: v.string() })),
  needed: v.int(),
  custody: v.optional(heldToken),
});
export type AgentStatus = v.Output<typeof agentStatus>;

export interface AgentAccess {
  readonly url: string;
  /** From a quote. Without it the other end is unknown, so send no secret. */
  readonly certificate?: string;
  readonly authorization?: string;
  readonly silenceMs?: number;
}

/** Sends a body by POST, and otherwise GET. @throws `unreachable`, `malformed`, or the agent's error */
export async function callAgent<T>(
  { url, certificate, authorization, silenceMs = 300_000 }: AgentAccess,
  path: string,
  schema: v.Schema<T>,
  body?: object,
): Promise<T> {
  const options: RequestOptions = {
    method: body === undefined ? 'GET' : 'POST',
    agent: false,
    headers: authorization === undefined ? {} : { authorization },
    // The certificate is no authority, so only its own key passes.
    ...(certificate === undefined
      ? { rejectUnauthorized: false }
      : { rejectUnauthorized: true, ca: certificate, checkServerIdentity: () => undefined }),
  };
  const text = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(new URL(path, url), options, resolve).on('error', reject);
    // Not the option `timeout`, which does not end a TLS handshake that nobody answers.
    sent.on('socket', (socket) =>
      socket.setTimeout(silenceMs, () => sent.destroy(new Error('it is silent'))),
    );
    if (body instanceof Readable) body.on('error', (error) => sent.destroy(error)).pipe(sent);
    else sent.end(body && JSON.stringify(body));
  })
    .then((response) => readBody(response, 32 << 20).finally(() => response.socket?.destroy()))
    .catch((error: Error) =>
      fail('unreachable', `no appliance answers at ${url}: ${error.message}`, {}, error),
    );
  const answer = parseJsonText(text, `the answer of ${url}`);
  const refused = v.examine(refusal, answer);
  if (!refused.success) return v.decodeJson(schema, answer, `the answer of ${url}`);
  const { code, message, evidence } = refused.output.error;
  throw new HoldfastError(code, message, evidence);
}

/** The caller must verify it. */
export async function fetchQuote(
  url: string,
  nonce = idFromBytes(systemRandom(32)),
): Promise<{ quote: Quote; nonce: Id }> {
  const answer = await callAgent({ url }, `/v1/quote?nonce=${nonce}`, v.unknown());
  return { quote: parseQuote(JSON.stringify(answer)), nonce };
}
