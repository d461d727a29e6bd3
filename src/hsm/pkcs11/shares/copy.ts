/**
 * Copies a share for the spare token (protocol/registration/copy.ts):
 *
 *   sealing key x (h * the spare's sealing key) --ECDH1_DERIVE, CKD_NULL--> transport key
 *   key-encryption key --C_WrapKey, AES-KWP, under the transport key--> the copy
 *
 * The key-encryption key is extractable for this one call, and sensitive. The share is never extractable.
 */
import { compress } from '#platform/openssl';
import { fail, NO_ID } from '#protocol/base';
import { COPY_BYTES, type CopyBinding } from '#protocol/registration';
import { type Handle, HsmError, P11, type Session } from '../binding/pkcs11.ts';
import { refusalOf, refuse } from '../capabilities/candidates.ts';
import { isSet, judge } from '../capabilities/refusal.ts';
import { type Opener, openControl, opens } from './client-share.ts';
import { deriveTransportKey, using, withKeyPair } from './key-agreement.ts';
import { dropTransportKey } from './readout.ts';
import { keyEncryptionKey, type OpenCall, requireOpens, type ShareSuite } from './share.ts';
import { withTestShare } from './test-share.ts';

const CANNOT_COPY = 'the token cannot copy shares for a spare';

/**
 * Wraps the key-encryption key of a share that opens here, directly or through `call.copy`.
 * @param next names this token's sealing key as `from`
 * @returns 40 bytes; undefined if the share does not open here
 * @throws `token-unsuitable` if the token opens the share, but refuses to wrap its key, reveals it, or wraps it
 * wrongly; `HsmError` if the HSM is failing
 */
export function copyShare(opener: Opener, call: OpenCall, next: CopyBinding): Uint8Array | undefined {
  const { session, sealing, suite } = opener;
  try {
    // No need to open the share first: `wrapAndTry` opens it through the new copy, which holds the same key.
    const { value, refusal } = judge(
      () => wrapAndTry(session, sealing, suite, call, next),
      () => openControl(opener, call),
    );
    // Leave the call out of the evidence, so that a failed copy for the spare does not mark the node's HSM as
    // failing.
    return value ?? fail('token-unsuitable', `${CANNOT_COPY}: ${refusal.message}`);
  } catch (error) {
    // If the share opens, the failure is not the fault of the client who sealed it.
    if (error instanceof HsmError || opens(opener, call)) throw error;
    return undefined;
  }
}

function wrapAndTry(
  session: Session,
  sealing: Handle,
  suite: ShareSuite,
  call: OpenCall,
  next: CopyBinding,
): Uint8Array {
  const wrapped = using(
    session,
    keyEncryptionKey(session, sealing, suite, call, P11.CKA_EXTRACTABLE),
    (key) => {
      if (isSet(session, key, P11.CKA_VALUE))
        fail('token-unsuitable', 'C_GetAttributeValue reveals the key of a copy, although it is sensitive');
      const transport = deriveTransportKey(session, sealing, suite, next, 'to', P11.CKA_WRAP);
      return using(session, transport, (wrapping) =>
        session.wrap({ mechanism: suite.wrapping }, wrapping, key),
      );
    },
  );
  // Test the copy now, because the spare is offline until this token is lost. Both tokens derive the same transport
  // key, so this one can open the copy as the spare would.
  const copied = { ...call, copy: { ...next, wrapped }, peer: 'to' } as const;
  if (wrapped.length !== COPY_BYTES) fail('token-unsuitable', 'C_WrapKey returns no AES-KWP of a key');
  requireOpens(session, sealing, suite, copied);
  return wrapped;
}

/**
 * Tries all that a token does as the active one and as a spare: it copies a test share of each sealing suite
 * to a second key, and from there to a third. A node without a spare needs none of this.
 * @throws `token-unsuitable` naming the call that the HSM refuses
 */
export function probeCopies(session: Session, suite: ShareSuite): void {
  /** Copies to a new key pair, and continues there. */
  const passOn = (own: Handle, from: Uint8Array, call: OpenCall, hops: number): void =>
    withKeyPair(session, 'derive', (spare, point) => {
      const next = { node: NO_ID, digest: NO_ID, from, to: compress(point) };
      requireOpens(session, own, suite, call);
      const wrapped = wrapAndTry(session, own, suite, call, next);
      if (hops > 1) passOn(spare, next.to, { ...call, copy: { ...next, wrapped } }, hops - 1);
    });
  const refusals = suite.sealings.flatMap(
    (sealing) =>
      refusalOf(session, () =>
        withTestShare(session, sealing, (own, call, point) => passOn(own, compress(point), call, 2)),
      ) ?? [],
  );
  dropTransportKey(session);
  if (refusals.length > 0) refuse(CANNOT_COPY, refusals);
}
