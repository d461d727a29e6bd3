/** Turns the shares of a ceremony into one card for each custodian and role, and a file for each token. */
import { identityToRecipient } from 'age-encryption';
import type { Share } from '#hsm/config';
import { fail, type Random, Secret, toBase64url } from '#protocol/base';
import type { CustodyRole } from '../participants.ts';
import { sealCards } from './encryption.ts';
import { cardOf, withoutQrCode } from './print.ts';
import { identityOn, makeRoleCard } from './role-card.ts';
import type { ShareFile } from './share-files.ts';

export interface RoleCustody {
  /** The new cards. A custodian whom the role names with a recipient has one already. */
  readonly cards: readonly {
    readonly custodian: string;
    readonly role: string;
    readonly card: Secret<string>;
  }[];
  readonly files: readonly ShareFile[];
}

/** @param all the shares of one ceremony; those of other roles are ignored */
export async function custodyOfRole(
  { name: role, tokens, recipients = {} }: CustodyRole,
  all: readonly Share[],
  random: Random,
): Promise<RoleCustody> {
  const shares = all.filter(({ token }) => tokens.includes(token));
  const known = new Map(Object.entries(recipients));
  const cards: RoleCustody['cards'][number][] = [];
  for (const { ceremony, custodian } of shares) {
    if (known.has(custodian)) continue;
    const card = makeRoleCard(ceremony, role, custodian, random);
    const identity = identityOn(card.reveal()) ?? fail('alarm', 'a new card cannot be read');
    known.set(custodian, await identityToRecipient(identity.reveal()));
    cards.push({ custodian, role, card });
  }
  const encrypt = async ([custodian, own]: [string, Share[]]): Promise<ShareFile['shares'][number]> => {
    const recipient = known.get(custodian) as string;
    const text = own.map((share) => withoutQrCode(cardOf(share).reveal())).join('\n');
    return { custodian, recipient, encrypted: toBase64url(await sealCards(new Secret(text), recipient)) };
  };
  const files: ShareFile[] = [];
  for (const [token, own] of Map.groupBy(shares, (share) => share.token)) {
    const { ceremony, threshold } = own[0] as Share;
    const byCustodian = [...Map.groupBy(own, (share) => share.custodian)];
    files.push({ ceremony, token, role, threshold, shares: await Promise.all(byCustodian.map(encrypt)) });
  }
  return { cards, files };
}
