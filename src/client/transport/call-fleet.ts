/**
 * Sends one call of a machine. If the nodes turn it away because they are overloaded, or because this device's
 * clock is wrong, it is sent again. Members count the same guess once, so that costs none.
 */

import type { Envelope } from '#protocol/api';
import { HoldfastError, systemRandom } from '#protocol/base';
import { type Call, failAsReported, mostCommonCause, REQUEST_LIFETIME_SECONDS } from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { decodeMessage, encodeMessage } from '#protocol/statements';
import type { ClientKey } from '../login/client-key.ts';
import { abortable, sleep } from './abort.ts';

/** Limit for one call to the fleet. A coordinator needs less for its calls to the other nodes. */
const CALL_LIMIT_MS = 30_000;
const OVERLOAD_RETRIES_MAX = 3;
/**
 * More than any two time zones differ. Nobody signs a refusal, so without a limit a coordinator could have
 * requests signed for any day.
 */
const SKEW_MAX_MS = 2 * 86_400_000;

/** The time of the nodes, as far as their refusals have shown it. Only the expiry of requests uses it. */
export interface NodeClock {
  aheadMs: number;
}

export interface Sender {
  readonly fleet: Fleet;
  readonly clientKey: ClientKey;
  readonly clock: () => number;
  readonly nodeClock: NodeClock;
}

export const expiryAt = ({ clock, nodeClock }: Sender): bigint =>
  BigInt(Math.floor((clock() + nodeClock.aheadMs) / 1000) + REQUEST_LIFETIME_SECONDS);

interface Limits {
  /** The time left for all attempts together. */
  readonly leftMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends a call, and retries while the nodes are overloaded.
 * @throws `overloaded` if the nodes stay so; `aborted`; what `post` throws
 */
export async function sendPatiently(
  sender: Sender,
  first: Call,
  { leftMs, signal }: Limits,
  post: (call: Call, limitMs: number) => Promise<Envelope>,
): Promise<Envelope> {
  const endMs = sender.clock() + leftMs;
  let call = first;
  let retries = 0;
  for (;;) {
    const limitMs = Math.min(endMs - sender.clock(), CALL_LIMIT_MS);
    const got = await abortable(() => post(call, limitMs), signal).catch((error: unknown) => {
      if (error instanceof HoldfastError) return error;
      throw error;
    });
    const cause = got instanceof HoldfastError ? got : causeIn(got, sender.fleet);
    const seconds = Number(cause?.evidence['secondsLeft']);
    const corrected =
      cause?.code === 'request-expired' && call === first && (await redate(sender, call, seconds));
    if (corrected) call = corrected;
    else if (cause?.code === 'overloaded') {
      // Without jitter, all who were turned away together would come back together.
      const waitMs = (seconds > 0 ? seconds : 1) * 1000 * (1 + 2 ** retries * randomFraction());
      if (retries === OVERLOAD_RETRIES_MAX || sender.clock() + waitMs >= endMs)
        failAsReported('overloaded', 'the nodes have too much to do: try again later', cause.evidence);
      retries += 1;
      await sleep(waitMs, signal);
    } else if (got instanceof HoldfastError) throw got;
    else return got;
  }
}

export const randomFraction = (): number => (systemRandom(1)[0] ?? 0) / 256;

/** Returns why too few members did what was asked, if a coordinator relays one cause from enough of them. */
function causeIn({ said, stands, refused }: Envelope, { nodes, quorum }: Fleet) {
  if ((stands ?? said).length >= quorum) return undefined;
  const causes = refused.map(({ refusal: { refused: code, evidence = {} } }) => ({ code, evidence }));
  // A slot that is full of announcements says `overloaded` too, and a few seconds do not change that.
  const passing = causes.filter(({ evidence }) => evidence['announcements'] === undefined);
  return mostCommonCause(passing, nodes.length - quorum);
}

/**
 * Signs the request again, for the nodes' time. It keeps its nonce, by which the machine knows the answers.
 * @param secondsLeft how long the nodes say that it was still valid
 */
async function redate(sender: Sender, call: Call, secondsLeft: number): Promise<Call | undefined> {
  if (!('request' in call)) return undefined;
  const request = decodeMessage('client/request', call.request.bytes);
  const aheadMs = (Number(request.expiry) - secondsLeft) * 1000 - sender.clock();
  if (!(Math.abs(aheadMs) <= SKEW_MAX_MS)) return undefined;
  sender.nodeClock.aheadMs = aheadMs;
  const bytes = encodeMessage('client/request', { ...request, expiry: expiryAt(sender) });
  return { ...call, request: { bytes, signature: await sender.clientKey.sign(bytes) } };
}
