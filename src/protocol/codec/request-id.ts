/**
 * The request id, shared by the client, the coordinating node and the voting members. It is the trace id in the
 * header `traceparent` (W3C Trace Context, section 3.2). It is random for each request, so it identifies no user.
 */
import { toHex } from '../base/bytes.ts';
import { systemRandom } from '../base/ports.ts';

export const REQUEST_ID_HEADER = 'traceparent';

export const newRequestId = (): string => toHex(systemRandom(16));

/** @returns the header for one step of the request */
export const traceparentOf = (requestId: string): string => `00-${requestId}-${toHex(systemRandom(8))}-01`;

/** @returns undefined if there is no valid header */
export function requestIdIn(traceparent = ''): string | undefined {
  return /^(?!ff)[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})[\da-f]{16}-[\da-f]{2}(-|$)/.exec(
    traceparent,
  )?.[1];
}
