/** `holdfast custodian check`: tests one custodian's card, without other custodians' cards and without a token. */

import { identityToRecipient } from 'age-encryption';
import { Command } from 'commander';
import { isCode } from '#hsm/config';
import { print } from '#platform/output';
import { fail, fromBase64url, type Secret } from '#protocol/base';
import { openCards } from '../ceremony/cards/encryption.ts';
import { readCards, splitCards } from '../ceremony/cards/print.ts';
import { identityOn } from '../ceremony/cards/role-card.ts';
import { readShareFiles, type ShareFile } from '../ceremony/cards/share-files.ts';
import { readCardText, SHARE_FOLDERS, withReader } from './card-prompt.ts';

interface Options {
  readonly cardFd?: number;
  readonly shares?: string;
}

export function checkCardCommand(): Command {
  return new Command('check')
    .description('test that your card is legible and still valid; it opens no token')
    .option(
      '--card-fd <n>',
      'read your cards, or the JSON that names your smart card, from this file descriptor',
      Number,
    )
    .option('--shares <folder>', `where TOKEN.shares.json is (default: ${SHARE_FOLDERS.join(' and ')})`)
    .action(check);
}

async function check({ cardFd, shares }: Options): Promise<void> {
  const folders = shares ? [shares] : SHARE_FOLDERS;
  const files = readShareFiles(folders);
  const text = await withReader((reader) => readCardText(reader, cardFd));
  const cards = splitCards(text.reveal());
  if (cards.length === 0) fail('malformed', 'there is no card');
  const identities = cards.flatMap((card) => identityOn(card) ?? []);
  for (const card of cards.filter((one) => identityOn(one) === undefined)) {
    const [share] = isCode(card) ? [] : readCards(card);
    const which = share ? `The card for the ${share.pin} PIN of ${share.token}` : 'This card';
    print(`${which} is legible. Only the token can show whether its PIN has changed since.`);
  }
  if (identities.length === 0) return;
  if (files.length === 0)
    fail('missing', `no TOKEN.shares.json is in ${folders.join(' or ')}: name its folder with --shares`);
  const problems = await Promise.all(identities.map((identity) => checkRoleCard(identity, files)));
  const found = problems.filter((problem) => problem !== undefined);
  if (found.length > 0) fail('malformed', found.join('; '));
}

/**
 * Decrypts the card's shares in each token's newest file, and prints those tokens.
 * @param files oldest first
 * @returns why the card opens nothing, if so
 */
async function checkRoleCard(
  identity: Secret<string>,
  files: readonly ShareFile[],
): Promise<string | undefined> {
  const own = await identityToRecipient(identity.reveal());
  const held = files.flatMap((file) =>
    file.shares.filter(({ recipient }) => recipient === own).map((share) => ({ file, ...share })),
  );
  const [first] = held;
  if (first === undefined) return 'this card is legible, but none of these share files is for it';
  const card = `card of ${first.custodian} for the role "${first.file.role}"`;
  const newest = new Map(files.map((file) => [file.token, file]));
  const current = held.filter(({ file }) => newest.get(file.token) === file);
  if (current.length === 0) return `a later ceremony has replaced this ${card}`;
  for (const { encrypted } of current) readCards(await openCards(fromBase64url(encrypted), identity));
  print(`The ${card} works. It opens shares of ${current.map(({ file }) => file.token).join(', ')}.`);
  return undefined;
}
