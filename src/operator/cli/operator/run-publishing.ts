/** Runs a publication under the lock of the operator's state, asks for cards if it needs them, and prints the result. */
import { mkdirSync } from 'node:fs';
import { useFilesBeside } from '#hsm/config';
import { withFolderLock } from '#platform/deployment';
import { print, printJson, say, stderrLogger } from '#platform/output';
import { fail, type Secret } from '#protocol/base';
import { renameMembers } from '#protocol/schema';
import { readOperatorConfig } from '../../config.ts';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import { type Deployment, LOGGED_ROLES } from '../../deployment/deployment.ts';
import { publisherOf } from '../../deployment/fleet-lineage/links.ts';
import { OPERATOR_CONFIG } from '../../deployment/layout.ts';
import { isPinned } from '../../deployment/snapshots/snapshots.ts';
import type { OperatorContext, Progress } from '../../publish/context.ts';
import { type ContextDependencies, withContext } from '../../publish/open-context.ts';
import type { PublishResult } from '../../publish/publish.ts';
import { pinFromCards } from '../card-prompt.ts';

export interface RunOptions {
  readonly config: string;
  readonly json?: true | undefined;
}

export async function runPublishing(
  { config: file, json }: RunOptions,
  work: (context: OperatorContext) => Promise<PublishResult>,
  releasePin?: ContextDependencies['releasePin'],
): Promise<void> {
  useFilesBeside(file);
  const config = readOperatorConfig(file);
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  const report = ({ message }: Progress) => say(message);
  const published = await withFolderLock(config.stateDir, () =>
    withContext(config, { report, logger: stderrLogger(), releasePin }, work),
  );
  for (const warning of published.warnings) say(`warning: ${warning}`);
  if (json) return printJson(renameMembers({ unreachable: 'silent' }, published));
  const { sequence, entry, bundle, size, admitted, serving, unreachable, validUntil } = published;
  print(`${admitted ? 'Published' : 'Handed out again:'} entry ${sequence} of ${size}: ${entry}`);
  print(`Bundle:  ${bundle}`);
  print(`Valid until ${validUntil}`);
  print(`Served by ${serving.join(', ')}`);
  for (const { node, why } of unreachable)
    say(`note: ${node} will get the bundle from the other nodes: ${why}`);
}

class CardsNeeded extends Error {}

/**
 * Publishes, trying without cards first, so that custodians are asked only if there is a new and valid entry. The
 * operator's state is not locked while it waits for custodians, because the refresh timer needs that state.
 */
export async function runWithCards(
  options: RunOptions,
  work: (context: OperatorContext) => Promise<PublishResult>,
  askCards: () => Promise<Secret<string>>,
): Promise<void> {
  try {
    await runPublishing(options, work, () => {
      throw new CardsNeeded();
    });
  } catch (error) {
    if (!(error instanceof CardsNeeded)) throw error;
    const pin = await askCards();
    await runPublishing(options, work, () => pin);
  }
}

/** Publishes from a deployment's folder, with the custodians at this terminal. */
export function publishFrom(
  deployment: Deployment,
  work: (context: OperatorContext) => Promise<PublishResult>,
  { json }: Pick<RunOptions, 'json'> = {},
): Promise<void> {
  if (isPinned(deployment)) fail('not-allowed', 'this fleet has no log, so there is nothing to publish');
  const config = publisherOf(deployment).at(OPERATOR_CONFIG);
  return runWithCards({ config, json }, work, () => askPublishingCards(deployment));
}

export function askPublishingCards(deployment: Deployment): Promise<Secret<string>> {
  const ceremonies = new CeremonyHistory(publisherOf(deployment));
  say('Now the cards for the role "publishing".');
  return pinFromCards(ceremonies.custodyOf(LOGGED_ROLES.publishing[0]), [ceremonies.folder]);
}
