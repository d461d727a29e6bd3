/** Speaks to the agent of an appliance (src/appliance/agent/listener.ts). */
import { Readable } from 'node:stream';
import { refusal } from '#hsm/config';
import { HttpClient } from '#platform/http';
import { heldToken, parseQuote, type Quote } from '#protocol/attestation';
import {
  fail,
  HoldfastError,
  type Id,
  idFromBytes,
  parseJsonText,
  propertiesOf,
  systemRandom,
} from '#protocol/base';
import * as v from '#protocol/schema';
import { firmwareEvents } from '../firmware/boot.ts';

export const agentStatus = v.object({
  image: v.string(),
  serial: v.int(),
  state: v.string(),
  settled: v.boolean(),
  given: v.array(v.object({ index: v.int(), custodian: v.string() })),
  needed: v.int(),
  custody: v.optional(heldToken),
  problem: v.optional(v.object({ cause: v.string(), message: v.string() })),
  allowances: v.optional(
    v.array(v.object({ what: v.string(), left: v.int(), days: v.int(), isAwaited: v.boolean() })),
  ),
  operatorKey: v.optional(v.string()),
});
export type AgentStatus = v.Output<typeof agentStatus>;

export interface AgentAccess {
  readonly url: string;
  /** The agent's TLS certificate, from a quote. Without it the peer is not authenticated, so send no secret. */
  readonly certificate?: string;
  readonly authorization?: string;
  readonly silenceMs?: number;
}

/**
 * Sends a POST if there is a body, and otherwise a GET. @throws `unreachable`, `malformed`, or the agent's error
 */
export async function callAgent<T>(
  { url, certificate, authorization, silenceMs = 300_000 }: AgentAccess,
  path: string,
  schema: v.Schema<T>,
  body?: object,
): Promise<T> {
  // Over plain HTTP, a share would go to whoever listens.
  if (URL.parse(url)?.protocol !== 'https:')
    fail('unreachable', `no appliance answers at ${url}: its address must begin with https://`);
  // The pinned certificate is not a CA, so only its own key is accepted.
  const tls = {
    rejectUnauthorized: certificate !== undefined,
    ca: certificate,
    checkServerIdentity: () => undefined,
  };
  const client = new HttpClient({ tls, silenceMs });
  const response = await client
    .read(new URL(path, url).href, {
      method: body === undefined ? 'GET' : 'POST',
      headers: { connection: 'close', ...(authorization !== undefined && { authorization }) },
      body: body instanceof Readable ? body : JSON.stringify(body),
    })
    .catch((error: Error) =>
      fail('unreachable', `no appliance answers at ${url}: ${error.message}`, {}, error),
    )
    .finally(() => client.close());
  const answer = parseJsonText(response.body.toString(), `the answer of ${url}`);
  const refused = v.examine(refusal, answer);
  if (!refused.success) return v.decodeJson(schema, answer, `the answer of ${url}`);
  const { code, message, evidence } = refused.output.error;
  throw new HoldfastError(code, message, evidence);
}

/** Fetches the agent's status. The answer is not signed. */
export const fetchStatus = (url: string): Promise<AgentStatus> =>
  callAgent({ url }, '/v1/status', agentStatus);

/** The connection errors that a powered-off host causes. */
const OFF = ['ECONNREFUSED', 'EHOSTDOWN', 'EHOSTUNREACH', 'ETIMEDOUT'];

/** Whether `callAgent` failed as it does for a host that is switched off. */
export const isSwitchedOff = (error: unknown): boolean =>
  error instanceof HoldfastError && OFF.includes(String(propertiesOf(error.cause)['code']));

const firmwareReport = v.object({ vendor: v.optional(v.text(255)), events: firmwareEvents });

/**
 * Fetches the firmware's vendor and boot events. The answer is not signed, and is empty for a host of release 0.4.
 */
export function fetchFirmware(url: string): Promise<v.Output<typeof firmwareReport>> {
  return callAgent({ url }, '/v1/firmware', firmwareReport).catch((error: HoldfastError) =>
    error.code === 'not-found' ? { events: [] } : Promise.reject(error),
  );
}

/** Fetches a quote, which the caller must verify. */
export async function fetchQuote(
  url: string,
  nonce = idFromBytes(systemRandom(32)),
): Promise<{ quote: Quote; nonce: Id }> {
  const answer = await callAgent({ url }, `/v1/quote?nonce=${nonce}`, v.unknown());
  return { quote: parseQuote(JSON.stringify(answer)), nonce };
}
