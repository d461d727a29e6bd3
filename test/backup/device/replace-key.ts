/** Leaves an account and a device as `holdfast passcode set --new-key` of release 0.8 did. */

import { ownerFrom, ownerOf, ownerScalar } from '#protocol/client';
import { describeRecipient, keyOfDigits, usedKey } from '../../../src/backup/device/account/recipient.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { generateKey } from '../../../src/client/index.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { replaceKey } from '../../client/replace-key.ts';
import { on } from './session.ts';

/**
 * Puts a new key under the passcode in the active fleet, and leaves the other recovery methods with the old key.
 * @param folder the device's home
 * @param oldPasscode gets the owner key if the device has only a cancel key. Release 0.8 always saved the owner key.
 * @throws `cooling-off` if the device has not used the old key. The change is then announced and saved.
 */
export function replaceKeyOn(
  folder: string,
  passcode: string,
  oldPasscode = passcode,
): Promise<{ recipient: string }> {
  return on(new DeviceHome(folder), async ({ account, inFleet }) => {
    const [key, used, own] = [generateKey(), await usedKey(account), await account.vault()];
    const active = [own.fleet, ...own.otherFleets].find(({ state }) => state === 'active')!;
    let owner = used?.ownerScalar ? ownerFrom(keyOfDigits(used.ownerScalar)) : undefined;
    if (used !== undefined && owner === undefined) {
      const opened = await own.recover(oldPasscode);
      if (opened.kind === 'opened') owner = ownerOf(opened.key);
    }
    const recipient = await describeRecipient(key);
    const scalar = toHex(ownerScalar(key).reveal());
    await account.importKeys([{ ownerScalar: scalar, status: 'pending', unusedAt: [], recipient }]);
    const vault = await inFleet(active.fleet.id).account.vault();
    await replaceKey(vault, passcode, key, owner);
    return JSON.parse(recipient);
  });
}
