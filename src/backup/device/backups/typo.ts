/**
 * Tells a mistyped backup key from another key. The 64 digits have no checksum, but a backup's header names the key's
 * recipient, so the likely mistakes can be tried. That takes about two seconds. The web client runs this file too.
 */
import { type Id, idToBytes, Secret, toHex } from '#protocol/base';
import { isHybrid } from '../../format/header.ts';
import { type BackupKey, legacyRecipientOf, recipientOf, x25519RecipientOf } from '../../format/key.ts';

const GROUP_DIGITS = 4;

/**
 * Looks for one wrong digit, or two swapped neighbours, that keep a key from having one of these recipients.
 * @returns the number of the group of four digits that has the mistake, from 1
 */
export async function findTypo(key: BackupKey, recipients: readonly string[]): Promise<number | undefined> {
  const forms = new Set(
    recipients.flatMap((known) => (isHybrid(known) ? [recipientOf] : [x25519RecipientOf, legacyRecipientOf])),
  );
  const digits = toHex(key.reveal());
  for (let at = 0; at < digits.length; at += 1) {
    for (const corrected of correctionsAt(digits, at)) {
      const candidate = new Secret(idToBytes(corrected as Id));
      for (const derive of forms)
        if (recipients.includes(await derive(candidate))) return Math.floor(at / GROUP_DIGITS) + 1;
    }
  }
  return undefined;
}

function correctionsAt(digits: string, at: number): readonly string[] {
  const [before, typed, after] = [digits.slice(0, at), digits.charAt(at), digits.slice(at + 1)];
  const replaced = [...'0123456789abcdef'].map((digit) => before + digit + after);
  const swapped = before + after.charAt(0) + typed + after.slice(1);
  return [...replaced, swapped].filter((corrected) => corrected !== digits);
}
