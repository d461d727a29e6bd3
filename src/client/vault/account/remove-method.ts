/** Removes one recovery method. `AccountManager` documents this call. */
import type { Owner } from '#protocol/client';
import type { ActiveMethod } from '../../passkeys/passkey-client.ts';
import { forgetPasskey } from '../../passkeys/webauthn.ts';
import { changeMethod } from '../interrupted.ts';
import type { ReplacedKeyOptions } from '../results.ts';
import { type Account, skipFleet } from './account.ts';
import { isSameMethod, methodsIn } from './overview.ts';
import { isCurrentOwner, readCurrentPasscode } from './slots.ts';

/** Also removes the original that a move has left. */
export async function removeMethod(
  account: Account,
  method: ActiveMethod,
  owner: Owner,
  { allowReplacedKey }: ReplacedKeyOptions,
): Promise<void> {
  const removeIn = async (at: Account): Promise<boolean> => {
    const found = (await methodsIn(at)).find((candidate) => isSameMethod(candidate, method));
    if (found === undefined) return false;
    // After the method, so that a key that is current now was current for it.
    const mayApprove = allowReplacedKey || isCurrentOwner(await readCurrentPasscode(account), owner);
    const options = { replaces: found.registration.digest, ...(mayApprove && { owner }) };
    await changeMethod(at, found.method, () => at.client.remove(found.method, options));
    return true;
  };
  let isRemoved = await removeIn(account);
  for (const at of account.elsewhere('retiring')) {
    // A call that has removed nothing must not succeed.
    if (isRemoved) await removeIn(at).catch(skipFleet(at));
    else isRemoved = await removeIn(at);
  }
  if (method.passkey !== undefined) await forgetPasskey(method.passkey.relyingParty, method.passkey.id);
}
