/**
 * Converts requests between members from their form in the program (quorum/requests.ts) to JSON
 * (codec/peer-api.ts) and back. The caller is sent as access token, recovery method and client key. The receiving
 * node makes its own `Caller` from them, so that a coordinator cannot vouch for one.
 */

import type { Fleet } from '#protocol/fleet';
import type { SignedRequest, StatementRequest } from '#protocol/member';
import type { PeerRequest } from '#protocol/peers';
import { parseRegistration } from '#protocol/registration';
import type { Passes } from './access-token.ts';

type CallerJson = Omit<Extract<PeerRequest, { op: 'status' }>, 'op'>;

export function encodeCaller({ caller, request }: SignedRequest): CallerJson {
  return { pass: caller.pass.reveal(), way: caller.place.way, clientKey: caller.clientKey, request };
}

/** @throws `pass-refused` */
export async function authenticateCaller(
  { pass, way, clientKey, request }: CallerJson,
  passes: Passes,
): Promise<SignedRequest> {
  return { caller: await passes.check(pass, way, clientKey), request };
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
  passes: Passes,
): Promise<StatementRequest> {
  if (!('pass' in json)) return json;
  const { pass, way, clientKey, ...rest } = json;
  const request = { ...rest, caller: await passes.check(pass, way, clientKey) };
  return request.op === 'register-vote'
    ? { ...request, registration: parseRegistration(request.registration, fleet) }
    : request;
}
