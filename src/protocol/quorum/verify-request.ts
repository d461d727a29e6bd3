/**
 * Checks the client's signature on a request, so that no coordinator can replace the blinded element or spend
 * a guess.
 */

import type { Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { ProvenElement } from '../oprf/checked.ts';
import { slotId } from '../registration/slot.ts';
import type { Message, Operation } from '../statements/message.ts';
import { hash, verifySigned } from '../statements/signed.ts';
import type { Member, SignedRequest } from './requests.ts';

/**
 * Maximum time for which a signed request is valid. It can be much shorter than the life of an access token,
 * because the client signs each request just before it sends it.
 */
const REQUEST_LIFETIME_MAX_SECONDS = 300;

/** @throws `not-signed`, `malformed`, `wrong-fleet`, `request-expired`, `pass-refused` */
export function verifyRequest(
  member: Pick<Member, 'fleet' | 'verify'> & { readonly now: { readonly wallMs: number } },
  { caller, request }: SignedRequest,
  operation: Operation,
): Message<'client/request'> {
  const keyOf = (signer: string) => (signer === caller.clientKeyId ? caller.clientKey : undefined);
  const message = verifySigned('client/request', request, member.fleet.id, keyOf, member.verify);
  if (message.operation !== operation)
    fail('malformed', `expected a request for ${operation}`, { got: message.operation });
  // The slot must match the access token, so that nobody can ask about another account.
  if (message.slot !== slotId(caller.place))
    fail('pass-refused', 'the access token is for another account or recovery method');
  const left = Number(message.expiry) - member.now.wallMs / 1000;
  if (left <= 0 || left > REQUEST_LIFETIME_MAX_SECONDS) {
    fail('request-expired', `expected an expiry within ${REQUEST_LIFETIME_MAX_SECONDS} s from now`, {
      secondsLeft: Math.floor(left),
    });
  }
  return message;
}

/**
 * Returns the hash of the blinded element.
 * @throws `malformed` if it is not the element that the client signed
 */
export function signedElementHash({ body }: Message<'client/request'>, element: Uint8Array): Id {
  if (body !== hash(element)) fail('malformed', 'the element differs from the one that the client signed');
  return body;
}

/** @throws `malformed` if the element is not valid, or could hide a second guess (oprf/checked.ts) */
export function requireProven(member: Member, element: Uint8Array): asserts element is ProvenElement {
  if (!member.isProven(element))
    fail('malformed', 'element: expected points of the curve, and a proof of the check');
}
