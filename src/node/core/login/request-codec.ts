/**
 * Converts requests between members from their form in the program (quorum/requests.ts) to JSON
 * (codec/peer-api.ts) and back. The caller is sent as access token, recovery method and client key. The receiving
 * node makes its own `Caller` from them, so that a coordinator cannot vouch for one.
 */

import type { Fleet } from '#protocol/fleet';
import type { SignedRequest, StatementRequest } from '#protocol/member';
import type { PeerRequest } from '#protocol/peers';
import { parseRegistration } from '#protocol/registration';
import type { AccessTokenVerifier } from './access-token.ts';

type CallerJson = Omit<Extract<PeerRequest, { op: 'status' }>, 'op'>;

export function encodeCaller({ caller, request }: SignedRequest): CallerJson {
  return {
    accessToken: caller.accessToken.reveal(),
    method: caller.place.method,
    clientKey: caller.clientKey,
    request,
  };
}

/** @throws `pass-refused` */
export async function authenticateCaller(
  { accessToken, method, clientKey, request }: CallerJson,
  accessTokens: AccessTokenVerifier,
): Promise<SignedRequest> {
  return { caller: await accessTokens.check(accessToken, method, clientKey), request };
}

export function toPeerRequest(request: StatementRequest): PeerRequest {
  if (!('caller' in request)) return request;
  const { caller: _, ...rest } = request;
  const json = { ...rest, ...encodeCaller(request) };
  return json.op === 'register-vote' ? { ...json, registration: json.registration.bytes } : json;
}

/** @throws `pass-refused`, and what `parseRegistration` throws */
export async function authenticateRequest(
  json: PeerRequest,
  fleet: Fleet,
  accessTokens: AccessTokenVerifier,
): Promise<StatementRequest> {
  if (!('accessToken' in json)) return json;
  const { accessToken, method, clientKey, ...rest } = json;
  const request = { ...rest, caller: await accessTokens.check(accessToken, method, clientKey) };
  return request.op === 'register-vote'
    ? { ...request, registration: parseRegistration(request.registration, fleet) }
    : request;
}
