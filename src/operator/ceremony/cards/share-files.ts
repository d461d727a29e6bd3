/**
 * TOKEN.shares.json: the shares of a token's PINs, each encrypted to a custodian's card (role-card.ts). The
 * file is no secret, but without it those cards open nothing.
 */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { identityToRecipient } from 'age-encryption';
import type { PinId } from '#hsm/config';
import { readConfiguration } from '#platform/system';
import { fail, fromBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { openCards } from './encryption.ts';
import { splitCards } from './print.ts';
import { identityOn } from './role-card.ts';

const shareFile = v.strictObject({
  ceremony: v.string(),
  token: v.string(),
  role: v.string(),
  threshold: v.int(2),
  shares: v.array(v.strictObject({ custodian: v.string(), recipient: v.string(), encrypted: v.string() })),
});
export type ShareFile = v.Output<typeof shareFile>;

export const shareFileName = (token: string): string => `${token}.shares.json`;

/**
 * Reads the files in these folders and in those directly below, in the order of the ceremonies' numbers.
 * @throws `configuration`
 */
export function readShareFiles(folders: readonly string[]): ShareFile[] {
  return folders.flatMap((cwd) =>
    globSync(`{,*/}${shareFileName('*')}`, { cwd })
      .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
      .map((file) => readConfiguration(join(cwd, file), shareFile).value),
  );
}

/**
 * Decrypts the shares that any role cards in `text` open, and returns them as cards. Other cards are passed
 * through.
 * @param text cards, or the code on one
 * @throws `missing` if no folder has the shares; `malformed` if the cards open none of them
 */
export async function openShares(
  text: string,
  wanted: readonly Pick<PinId, 'ceremony' | 'token'>[],
  folders: readonly string[],
): Promise<string> {
  const cards = splitCards(text);
  const identities = cards.flatMap((card) => identityOn(card) ?? []);
  if (identities.length === 0) return text;
  const opened = cards.filter((card) => identityOn(card) === undefined);
  const files = readShareFiles(folders).filter((file) =>
    wanted.some(({ ceremony, token }) => file.ceremony === ceremony && file.token === token),
  );
  for (const identity of identities) {
    const own = await identityToRecipient(identity.reveal());
    for (const { recipient, encrypted } of files.flatMap(({ shares }) => shares))
      if (recipient === own) opened.push(await openCards(fromBase64url(encrypted), identity));
  }
  if (opened.length > 0) return [...new Set(opened)].join('\n');
  const [file] = files;
  if (file === undefined)
    return fail(
      'missing',
      `this card needs ${shareFileName(wanted[0]?.token ?? '')} of the ceremony "${wanted[0]?.ceremony}": name its folder with --shares`,
      { searched: folders.join(' ') },
    );
  const names = file.shares.map(({ custodian }) => custodian).join(', ');
  return fail(
    'malformed',
    `this card does not open ${file.token}: that needs the newest card for the role "${file.role}", of one of ${names}`,
  );
}
