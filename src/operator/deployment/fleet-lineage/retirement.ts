/** Builds the ceremony parameters of `holdfast deploy retire`, and stores its last count of keys between runs. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { namesIn } from '../../ceremony/plans/kind.ts';
import { type LastCount, lastCount } from '../../ceremony/plans/retirement.ts';
import { goneStepId } from '../../ceremony/steps/destroy-token.ts';
import { attendedOf } from '../ceremonies/first-ceremony.ts';
import {
  activeToken,
  type Context,
  ceremonyName,
  existing,
  isInsideAppliance,
} from '../ceremonies/later-ceremonies.ts';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import type { Folder } from './lineage.ts';

/**
 * The file with the last count of keys. It is saved because stopped nodes need their custodians to start and count
 * again.
 */
const LAST_COUNT = `${CEREMONIES}/last-count.json`;

export const readLastCount = ({ at }: Deployment): LastCount | undefined =>
  existsSync(at(LAST_COUNT)) ? readConfiguration(at(LAST_COUNT), lastCount).value : undefined;

export const saveLastCount = ({ at }: Deployment, count: LastCount): void =>
  writeAtomically(at(LAST_COUNT), jsonText(count), { isPublic: true });

export const dropLastCount = ({ at }: Deployment): void => rmSync(at(LAST_COUNT), { force: true });

function tokensOf({ deployment, ceremonies }: Folder) {
  return deployment.sites.flatMap(({ name: site }) => {
    const { active: name, spare, succession, replaced } = ceremonies.tokensOf(site);
    const own = { site, name, succession, incarnation: replaced, isSpare: false };
    return spare === undefined
      ? [own]
      : [own, { ...own, name: spare, incarnation: replaced + 1, isSpare: true }];
  });
}

/**
 * Returns the sites whose active token is named in `lost`.
 * @throws `configuration` for an unknown token
 */
export function lostSites(folder: Folder, lost: readonly string[]): string[] {
  const tokens = tokensOf(folder);
  const names = tokens.map(({ name }) => name);
  const unknown = lost.find((name) => !names.includes(name));
  if (unknown !== undefined)
    fail('configuration', `--lost: there is no token ${unknown}: expected one of ${names.join(', ')}`);
  return tokens.filter(({ name, isSpare }) => !isSpare && lost.includes(name)).map(({ site }) => site);
}

export function retirementParameters(context: Context, lost: readonly string[], count: LastCount): object {
  const { deployment, ceremonies } = context;
  const all = tokensOf(context);
  const present = all.filter(({ name }) => !lost.includes(name));
  const inside = present.filter(({ name, isSpare }) => !isSpare && isInsideAppliance(context, name));
  if (inside.length > 0)
    fail(
      'configuration',
      `no ceremony can reach a SoftHSM inside an appliance, so erase those hosts' disks when their nodes have stopped. Add --lost ${[...lost, ...namesIn(inside)].join(' ')}`,
    );
  // If all tokens are lost, use their custodians anyway, because every ceremony must name custodians.
  const cards = (present.length > 0 ? present : all).map(({ name }) => ceremonies.custodyOf(name));
  const holdings = cards.map(({ token, role, shares }) => ({
    role,
    tokens: [token],
    custodians: shares.map(({ custodian }) => ({ name: custodian })),
  }));
  const attended = attendedOf(deployment, ceremonyName(context), holdings);
  return {
    ...attended,
    ...count,
    network: deployment.network ?? 'a network that reaches the nodes',
    custody: { ...attended.custody, threshold: Math.max(...cards.map(({ threshold }) => threshold)) },
    entry: ceremonies.entry.line,
    tokens: present.map(({ site, name, succession, incarnation, isSpare }) => ({
      ...(isSpare ? existing(context, name) : activeToken(context, site)),
      succession,
      incarnation,
    })),
    lost,
  };
}

/**
 * Renames the folder of an unfinished retirement, so that a new one can begin. That is needed if a token has died,
 * or the nodes have run, since it began.
 */
export function setOutdatedAside(folder: Folder, lost: readonly string[], { stopped }: LastCount): void {
  const { ceremonies } = folder;
  const begun = ceremonies.unfinished;
  if (begun === undefined) return;
  if (begun.parameters['stopped'] === stopped && String(begun.parameters['lost']) === String(lost)) return;
  const destroyed = tokensOf(folder)
    .map(({ name }) => name)
    .filter((name) => begun.lines.some(({ step }) => step === goneStepId(name, 'sealing')));
  if (!destroyed.every((name) => lost.includes(name)))
    fail(
      'configuration',
      `the ceremony must begin again, without the tokens that it has destroyed: add --lost ${destroyed.join(' ')}`,
    );
  renameSync(begun.folder, join(ceremonies.folder, `unfinished-${basename(begun.folder)}-${Date.now()}`));
}
