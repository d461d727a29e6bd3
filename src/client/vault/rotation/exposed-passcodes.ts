/**
 * Makes a rotation refuse the account's old passcodes. Whoever has a key can test, without a limit, the
 * passcodes that it was stored under.
 */

import { type Id, toHex, utf8 } from '#protocol/base';
import { isInputOf, refuseInput } from '#protocol/client';
import { dropShares, PASSCODE, parseRegistration, type Registration } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { Account, BackupKey } from '../account.ts';
import { loadKept, saveKept } from '../device-state/kept-registration.ts';
import { inputFor } from '../guesses.ts';
import { canonicalPasscode } from '../passcode/canonical.ts';
import { spellingsOf } from '../passcode/spelling.ts';
import { isMadeWith } from '../reading/slots.ts';

/** People group the digits of a PIN in twos, threes or fours. */
const PIN_GROUPS = [/\d{1,2}/g, /\d{1,3}/g, /\d{1,4}/g];

const storeKeyOf = ({ client }: Account, index: number): Id =>
  hash(utf8(`exposed ${index} ${client.slot(PASSCODE)}`));

async function loadRemembered(at: Account): Promise<readonly Registration[]> {
  const all: Registration[] = [];
  for (;;) {
    const kept = await loadKept(at.pendingStore, storeKeyOf(at, all.length));
    if (kept === undefined) return all;
    all.push(parseRegistration(kept.registration, at.fleet));
  }
}

/**
 * Saves a copy of the passcode registration that this device saw last. Call it before reading the passcode,
 * which overwrites that registration.
 * @returns that registration, and those saved by earlier attempts of this rotation
 */
export async function rememberPasscodes(at: Account): Promise<readonly Registration[]> {
  const remembered = await loadRemembered(at);
  const kept = await loadKept(at.pendingStore, at.client.slot(PASSCODE));
  if (kept === undefined) return remembered;
  const last = dropShares(parseRegistration(kept.registration, at.fleet), at.fleet);
  if (remembered.some(({ digest }) => digest === last.digest)) return remembered;
  await saveKept(at.pendingStore, storeKeyOf(at, remembered.length), {
    registration: last.bytes,
    activation: kept.activation,
  });
  return [...remembered, last];
}

export async function forgetPasscodes(at: Account): Promise<void> {
  const { length } = await loadRemembered(at);
  for (let index = length - 1; index >= 0; index -= 1) await saveKept(at.pendingStore, storeKeyOf(at, index));
}

function refuseOldPasscode(): never {
  return refuseInput(
    'weak-passcode',
    'this is the old passcode, which the old key reveals: choose another one',
    {
      isOld: true,
      reason: 'old-passcode',
    },
  );
}

/**
 * Refuses a new passcode that is the old one in another spelling.
 * @throws `weak-passcode`
 */
export function requireOtherPasscode(old: string, passcode: string): void {
  if (canonicalPasscode(old) === canonicalPasscode(passcode)) refuseOldPasscode();
}

/**
 * Refuses a passcode that one of the old keys was stored under.
 * @throws `weak-passcode` if one of the keys made one of the registrations with this passcode
 */
export async function refuseExposed(
  account: Account,
  registrations: readonly Registration[],
  keys: readonly BackupKey[],
  passcode: string,
): Promise<void> {
  // Skip repeated tests, because each costs one Argon2id. Copies have the same unlock key, and most
  // registrations allow only one spelling.
  const tested = new Set<string>();
  for (const registration of registrations) {
    const key = keys.find((key) => isMadeWith(registration, key));
    if (key === undefined) continue;
    for (const spelling of likelySpellings(passcode)) {
      const input = await inputFor(registration, spelling);
      if (input === undefined) continue;
      const test = toHex(registration.core.unlockKey) + toHex(input.reveal());
      if (tested.has(test)) continue;
      tested.add(test);
      if (await isInputOf(registration, key, input, account.tools)) refuseOldPasscode();
    }
  }
}

/**
 * Lists the spellings of a passcode to test. Each would open the new registration, and an old registration
 * may use any of them without saying which.
 */
function likelySpellings(passcode: string): readonly string[] {
  const plain = canonicalPasscode(passcode);
  const groupings = /^\d+$/.test(plain) ? PIN_GROUPS.map((group) => plain.match(group) ?? []) : [];
  return [
    ...spellingsOf(passcode),
    ...spellingsOf(passcode).flatMap((spelling) => [
      spelling.replace(/-/g, '–'),
      spelling.replace(/ - /g, ' – '),
    ]),
    ...groupings.flatMap((groups) => [groups.join(' '), groups.join('-')]),
  ];
}
