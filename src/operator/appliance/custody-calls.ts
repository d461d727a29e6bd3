/** Provides the operator's calls to a host in TPM custody (appliance/agent/custody-calls.ts). */

import type { WaitProof } from '#appliance/custody';
import {
  type AgentAccess,
  type CustodyCall,
  callAgent,
  fetchQuote,
  operatorChallenge,
} from '#appliance/operator-client';
import { type Firmware, type HeldToken, verifyQuote } from '#protocol/attestation';
import { fromBase64url, type Id, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { verifyP256 } from '#protocol/statements';
import type { Signer } from '../signer.ts';
import { type Challenge, fetchWaitProof, type LogAccess } from './wait-proof.ts';

/**
 * Signs the operator's authorisation for one agent.
 * @param certificate the agent's TLS certificate, from a verified quote
 */
export async function operatorAccess(url: string, certificate: string, signer: Signer): Promise<AgentAccess> {
  return { url, certificate, authorization: toBase64url(await signer.sign(operatorChallenge(certificate))) };
}

export interface ReachedHost {
  readonly access: AgentAccess;
  readonly held: HeldToken | undefined;
  readonly image: Id;
  readonly firmware: Firmware;
}

/**
 * Verifies a host's quote, and returns the operator's access to it.
 * @throws `not-signed` unless the TPM with this key answers; `unreachable`
 */
export async function reachHost(
  { url, attestationKey }: { readonly url: string; readonly attestationKey: string },
  signer: Signer,
): Promise<ReachedHost> {
  const { quote, nonce } = await fetchQuote(url);
  const { certificate, custody, image, digests } = verifyQuote(
    quote,
    fromBase64url(attestationKey),
    nonce,
    verifyP256,
  );
  return { access: await operatorAccess(url, certificate, signer), held: custody, image, firmware: digests };
}

export async function askHost<T>(access: AgentAccess, name: CustodyCall, argument?: unknown): Promise<T> {
  const answer = v.object({ result: v.optional(v.unknown()) });
  return (await callAgent(access, '/v1/custody', answer, { name, argument })).result as T;
}

/** Fetches the proof that a change has waited in the log. It is valid only for this host, and for ten minutes. */
export async function waitProofFor(access: AgentAccess, log: LogAccess, change: Id): Promise<WaitProof> {
  return fetchWaitProof(log, change, await askHost<Challenge>(access, 'nonce'));
}
