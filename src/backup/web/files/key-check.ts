import { isTolerable } from '../../device/fleet/candidate-fleets.ts';
import { isSignedOut, type Session } from '../session.ts';

/**
 * The browser has no backup key to give to `Vault.checkKey`, so it compares the public owner key.
 * @returns false also if the vault cannot be reached
 */
export async function isKeyReplaced(session: Session, ownerKey: Uint8Array): Promise<boolean> {
  try {
    const { account } = await session.account.vault();
    return (await account.checkOwner({ publicKey: ownerKey })) === 'replaced';
  } catch (error) {
    // A user who rotates the key ends all logins first, so an ended login must not be mistaken for an outage.
    if (isSignedOut(error) || !(isTolerable(error) || error instanceof TypeError)) throw error;
    return false;
  }
}
