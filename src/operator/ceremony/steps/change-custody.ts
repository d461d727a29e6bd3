/**
 * The steps that give tokens new PINs. A token gets them only after their cards are handed out, read back and
 * recorded. So after any interruption, either the old or the new cards restore each PIN.
 */
import { existsSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { adoptedPinFile, type PinId } from '#hsm/config';
import { readSecret } from '#platform/system';
import { Secret } from '#protocol/base';
import { HANDOVER } from '../cards/custody.ts';
import type { AttendedParameters } from '../participants.ts';
import type { Step } from '../plan.ts';
import type { NamedToken } from '../plans/kind.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { custodyProofStep, handoverStep, UNLOCKED, unlockStep } from './common.ts';

export interface TokenInCustody extends NamedToken {
  /** Whether the cards have the security officer's PIN. They do not if the vendor's tool initialised the token. */
  readonly securityOfficer: 'cards' | 'elsewhere';
}

type CustodyStep = Step<CeremonyWorkspace>;
export const changedStepId = (token: string): string => `${token}/pins`;

/**
 * Lists the PINs to change. The user's PIN comes last, so that as long as the old cards still open a token, another
 * ceremony can start from them.
 */
const pinsOf = ({ securityOfficer }: TokenInCustody): PinId['pin'][] =>
  securityOfficer === 'cards' ? ['security officer', 'user'] : ['user'];

function pinFileOf({ folder }: CeremonyWorkspace, { token }: NamedToken): string | undefined {
  const file = adoptedPinFile(token);
  return file && resolve(folder, file);
}

/** Returns the PIN from the old cards, or the one that the vendor's tool has set since. */
async function oldPin(workspace: CeremonyWorkspace, token: TokenInCustody, whose: PinId['pin']) {
  const file = whose === 'user' ? pinFileOf(workspace, token) : undefined;
  return file === undefined
    ? workspace.formerCustody.pin(token.name, whose)
    : new Secret(readSecret(file, 'the PIN file'));
}

/** Whether old cards are needed for this token. */
export const needsOldCards = (token: TokenInCustody): boolean =>
  token.securityOfficer === 'cards' || adoptedPinFile(token.token) === undefined;

/** Tries every old PIN, and finds out which HSMs cannot change theirs. */
export function oldPinsStep(former: AttendedParameters, tokens: readonly TokenInCustody[]): CustodyStep {
  const names = tokens.filter(needsOldCards).map(({ name }) => name);
  const unlock = unlockStep(former, names);
  return {
    ...unlock,
    title: `try the old PINs: ${former.custody.threshold} custodians of each token bring their old cards`,
    confirm: [
      {
        topic: 'stop the programs',
        by: 'operator',
        statement: `every program that uses ${tokens.map(({ name }) => name).join(', ')} is stopped`,
      },
    ],
    readBack: async (workspace) => {
      const brought = await workspace.formerCustody.restorePins(names);
      const serials: Record<string, string> = {};
      const keptPins: string[] = [];
      for (const token of tokens) {
        const remote = workspace.token(token.name);
        serials[token.name] = String((await remote.readSlot())['serial']);
        for (const whose of pinsOf(token))
          await remote.changePin(whose, await oldPin(workspace, token, whose));
        const pin = (await oldPin(workspace, token, 'user')).reveal();
        const isKept = 'module' in token.token && token.token.adopt?.keepPin;
        if (isKept || !(await remote.changesPins({ pin }))) keptPins.push(token.name);
      }
      return { brought, opened: names, serials, keptPins };
    },
    postconditions: [
      ...unlock.postconditions,
      {
        must: 'every token can get new PINs: whoever could open one that keeps its PINs still can',
        holds: ({ keptPins }) => Array.isArray(keptPins) && keptPins.length === 0,
        excusable: true,
      },
    ],
  };
}

export function newCardsSteps(params: AttendedParameters, tokens: readonly TokenInCustody[]): CustodyStep[] {
  const names = tokens.map(({ name }) => name);
  const proof = custodyProofStep(params, names);
  return [
    {
      ...handoverStep(params, names),
      dependsOn: [UNLOCKED],
      execute: async (workspace, recorded) => {
        const keptPins = [recorded.get(UNLOCKED)?.['keptPins']].flat();
        const kept = { user: new Map<string, Secret<string>>(), 'security officer': new Map() };
        for (const token of tokens.filter(({ name }) => keptPins.includes(name)))
          for (const whose of pinsOf(token))
            kept[whose].set(token.name, await oldPin(workspace, token, whose));
        await workspace.custody.distribute(kept.user, kept['security officer']);
      },
    },
    {
      ...proof,
      title: `prove that the new cards give the new PINs: any ${params.custody.threshold} custodians of each token bring theirs`,
      dependsOn: [HANDOVER],
      // Have the share files copied: the card for a role only decrypts the shares, and is useless without
      // them.
      ...(params.custody.roles && {
        confirm: [
          {
            by: 'observer',
            statement: 'the files *.shares.json of this ceremony are copied to another medium',
          },
        ],
      }),
      readBack: async (workspace) => ({ brought: await workspace.custody.restorePins(names) }),
      postconditions: proof.postconditions.slice(0, 1),
    },
  ];
}

export function changePinsStep(token: TokenInCustody, dependsOn: readonly string[]): CustodyStep {
  const { name } = token;
  // Track the change in memory, because only a failed login could show whether the token still has its old PINs. So
  // every run that finds this step unrecorded changes the PINs.
  let isChanged = false;
  return {
    id: changedStepId(name),
    role: 'operator',
    title: `give ${name} the PINs of the new cards`,
    dependsOn,
    execute: async (workspace) => {
      const file = pinFileOf(workspace, token);
      for (const whose of pinsOf(token)) {
        const old =
          file === undefined || existsSync(file) ? await oldPin(workspace, token, whose) : undefined;
        await workspace.token(name).changePin(whose, await workspace.custody.pin(name, whose), old);
      }
      if (file !== undefined) rmSync(file, { force: true });
      isChanged = true;
    },
    readBack: async (workspace) => (isChanged ? workspace.token(name).describe() : undefined),
    postconditions: [
      {
        must: 'the new PIN opens the token that the old one opened',
        holds: ({ serial }, recorded) =>
          serial === (recorded.get(UNLOCKED)?.['serials'] as Record<string, string> | undefined)?.[name],
      },
    ],
  };
}
