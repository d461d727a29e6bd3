/** Reads a node's public keys without its PIN. It blocks, and finalizes the module, so no token may be open. */
import { HoldfastError } from '#protocol/base';
import { asRefusal } from '../binding/failure.ts';
import { findToken, type OpenConfig } from '../binding/find.ts';
import { type Handle, HsmError, Module, P11, requireTries, Session, unpadded } from '../binding/pkcs11.ts';
import { publicKey } from '../keys/keys.ts';
import { NODE_KEYS } from '../keys/roles.ts';
import { SoftHsmFolder } from '../softhsm/softhsm-folder.ts';
import { chooseProfile } from './probe.ts';

export interface PublicKeys {
  readonly identityKey: Uint8Array;
  readonly tlsKey: Uint8Array;
}

/**
 * @returns undefined if the token shows its public keys only after a login
 * @throws `token-unavailable`, `disk-full`, `configuration`; `pin-refused` if the PIN is locked, or has only one
 *   try left
 */
export function look(location: Omit<OpenConfig, 'pin'>): PublicKeys | undefined {
  let module: Module | undefined;
  try {
    module = new Module(location.module, location.initString);
    const { slot, info } = findToken(module, location);
    chooseProfile(info, location.profile);
    requireTries(info);
    const folder = SoftHsmFolder.find(process.env, unpadded(info.serialNumber));
    folder?.requireAccess();
    folder?.requireSpace();
    return publicKeys(module, slot);
  } catch (error) {
    throw asRefusal(error);
  } finally {
    orUndefined(() => module?.finalize());
  }
}

function publicKeys(module: Module, slot: Handle): PublicKeys | undefined {
  return orUndefined(() => {
    const handle = module.call('C_OpenSession', (p11) => p11.C_OpenSession(slot, P11.CKF_SERIAL_SESSION));
    const session = new Session(module, handle);
    return { identityKey: publicKey(session, NODE_KEYS.identity), tlsKey: publicKey(session, NODE_KEYS.tls) };
  });
}

function orUndefined<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof HsmError || error instanceof HoldfastError) return undefined;
    throw error;
  }
}
