/**
 * Sends one request of a protocol state machine. It retries if the nodes refuse it because they are overloaded, or
 * because this device's clock is wrong. Nodes count a repeated guess only once, so a retry costs no guess.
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
 * The maximum clock correction: more than any two time zones differ. Refusals are not signed, so without a limit a
 * coordinator could get requests signed for any day.
 */
const SKEW_MAX_MS = 2 * 86_400_000;

/** How far the nodes' clock is ahead of this device's, learned from their refusals. Only request expiry uses it. */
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
      // Add jitter, or all clients that were refused together would retry together.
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

/** Returns the common cause if fewer than a quorum carried out the request, and enough nodes gave that cause. */
function causeIn({ said, stands, refused }: Envelope, { nodes, quorum }: Fleet) {
  if ((stands ?? said).length >= quorum) return undefined;
  const causes = refused.map(({ refusal: { refused: code, evidence = {} } }) => ({ code, evidence }));
  // Ignore `overloaded` from a slot that is full of announcements, because retrying in a few seconds would not
  // help.
  const passing = causes.filter(({ evidence }) => evidence['announcements'] === undefined);
  return mostCommonCause(passing, nodes.length - quorum);
}

/**
 * Signs the request again with an expiry based on the nodes' clock. It keeps its nonce, by which the state machine
 * matches the answers.
 * @param secondsLeft the request's remaining validity according to the nodes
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
