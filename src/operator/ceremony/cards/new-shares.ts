/**
 * Replaces the PINs of a token during an unfinished ceremony. A role's card only holds a key that decrypts shares,
 * so the custodians keep their cards, and only TOKEN.shares.json changes.
 */
import { identityToRecipient } from 'age-encryption';
import type { PinId, Share } from '#hsm/config';
import { fail, jsonText, type Secret, systemRandom, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { type AttendedParameters, type CustodyRole, custodiansOf } from '../participants.ts';
import type { Facts } from '../plan.ts';
import type { Folder } from '../run/folder.ts';
import type { Prompter } from '../run/session.ts';
import { custodyOfRole } from './custody.ts';
import { splitCards } from './print.ts';
import { identityOn } from './role-card.ts';
import { readShareFiles, shareFileName } from './share-files.ts';
import { splitPin } from './split.ts';

export type Pins = Readonly<Record<PinId['pin'], Secret<string>>>;

/**
 * Returns the path of one version of a share file. All versions are kept, because an earlier one still opens a
 * token that was abandoned.
 */
const versionPath = (digest: string): string[] => ['share-versions', `${digest}.json`];

/**
 * Splits the PINs, and stores their shares beside the active ones. `useShareFiles` activates them.
 * @returns the updated fields of the card handover's record
 */
export async function prepareShares(
  pinsByToken: ReadonlyMap<string, Pins>,
  params: AttendedParameters,
  folder: Folder,
  prompter: Prompter,
): Promise<{ splittings: Record<string, string>; shareFiles: Record<string, string> }> {
  const { ceremony = params.ceremony, threshold, roles = [] } = params.custody;
  const shares: Share[] = [];
  for (const [token, pins] of pinsByToken) {
    const names = custodiansOf(params, token).map(({ name }) => name);
    for (const pin of ['user', 'security officer'] as const)
      shares.push(...(await splitPin(pins[pin], { ceremony, token, pin }, names, threshold, systemRandom)));
  }
  const shareFiles: Record<string, string> = {};
  for (const role of roles) {
    const own = shares.filter(({ token }) => role.tokens.includes(token));
    if (own.length === 0) continue;
    const recipients = role.recipients ?? (await recipientsOnCards(role, own, folder, prompter));
    for (const file of (await custodyOfRole({ ...role, recipients }, own, systemRandom)).files) {
      keepVersion(folder, folder.read(shareFileName(file.token)) ?? '');
      shareFiles[file.token] = keepVersion(folder, jsonText(file));
    }
  }
  const splittings = Object.fromEntries(shares.map(({ token, pin, set }) => [`${token} ${pin}`, set]));
  return { splittings, shareFiles };
}

function keepVersion(folder: Folder, text: string): string {
  const digest = hash(utf8(text));
  folder.write(versionPath(digest), text);
  return digest;
}

/**
 * Activates the recorded versions of the share files. It is safe to repeat.
 * @param digests the share files' digests from the transcript, by token
 */
export function useShareFiles(folder: Folder, digests: Facts): void {
  for (const [token, digest] of Object.entries(digests)) {
    const text = folder.read(...versionPath(String(digest)));
    if (text !== undefined && folder.digest(shareFileName(token)) !== digest)
      folder.write([shareFileName(token)], text);
  }
}

/**
 * Derives each custodian's age recipient from their card, instead of trusting the share files. Those are not signed
 * yet, so an operator could put their own keys into them, and would get the new PINs.
 */
async function recipientsOnCards(
  role: CustodyRole,
  shares: readonly Share[],
  folder: Folder,
  prompter: Prompter,
): Promise<Record<string, string>> {
  const names = [...new Set(shares.map(({ custodian }) => custodian))];
  const listed = readShareFiles([folder.folder]).find((file) => file.role === role.name)?.shares ?? [];
  const shown = new Map<string, string>();
  const accept = async (text: string): Promise<void> => {
    const identities = splitCards(text).flatMap((card) => identityOn(card) ?? []);
    const recipients = await Promise.all(
      identities.map((identity) => identityToRecipient(identity.reveal())),
    );
    const { custodian, recipient } =
      listed.find((share) => recipients.includes(share.recipient)) ??
      fail('malformed', `this is no card for the role "${role.name}"`);
    shown.set(custodian, recipient);
  };
  prompter.print(
    `New PINs need every card. Bring the cards for the role "${role.name}", of ${names.join(', ')}.`,
  );
  const wanted = shares.slice(0, 1).map(({ ceremony, token, pin }) => ({ ceremony, token, pin }));
  while (!names.every((name) => shown.has(name)))
    await prompter.collectCards([...shown.keys()], names.length, wanted, accept, true);
  return Object.fromEntries(shown);
}
