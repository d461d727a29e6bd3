/**
 * Batches quote requests: one quote answers all waiting nonces, and a pause follows, so that strangers cannot keep
 * the TPM busy.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { oneAtATime } from '#platform/system';
import { NONCES_MAX, type Quote, STATEMENT_TYPE, type Statement } from '#protocol/attestation';
import { fail, type Id, toBase64url } from '#protocol/base';
import { sha256 } from '../tpm/objects.ts';
import type { Tpm } from '../tpm/tpm.ts';

const REST_MS = 500;

export function batchQuotes(
  tpm: Pick<Tpm, 'quote' | 'pcrs'>,
  state: () => Omit<Statement, 'type' | 'nonces'>,
): (nonce: Id) => Promise<Quote> {
  const inTurn = oneAtATime();
  let next: { readonly nonces: Id[]; readonly quote: Promise<Quote> } | undefined;
  const sign = async (nonces: readonly Id[]): Promise<Quote> => {
    next = undefined;
    const statement = JSON.stringify({ type: STATEMENT_TYPE, nonces, ...state() });
    const { attest, signature } = await tpm.quote(sha256(Buffer.from(statement)));
    return {
      statement,
      pcrs: toBase64url(tpm.pcrs),
      attest: toBase64url(attest),
      signature: toBase64url(signature),
    };
  };
  return async (nonce) => {
    if (next === undefined) {
      const nonces: Id[] = [];
      next = { nonces, quote: inTurn(() => sign(nonces)) };
      void inTurn(() => pause(REST_MS));
    }
    if (next.nonces.length >= NONCES_MAX) fail('overloaded', 'too many wait for a quote');
    next.nonces.push(nonce);
    return next.quote;
  };
}
