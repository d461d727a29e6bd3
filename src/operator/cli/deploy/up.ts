/** Implements `holdfast deploy up`: all steps from a finished ceremony to a fleet of appliances that takes backups. */
import { Command } from 'commander';
import { say } from '#platform/output';
import { fail, HoldfastError } from '#protocol/base';
import { Rollout } from '../../deployment/appliances/rollout.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import type { Deployment } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { publisherOf } from '../../deployment/fleet-lineage/links.ts';
import { requireSameFleet } from '../../deployment/generate.ts';
import { CLIENTS, OPERATOR } from '../../deployment/layout.ts';
import { fetchSignedRoots, proposedRoots } from '../../deployment/logged/roots.ts';
import type { Signer } from '../../signer.ts';
import { pinFromCards } from '../card-prompt.ts';
import { openKeyAtTerminal } from '../ceremony/signing-key.ts';
import { showNext } from './next-steps.ts';
import { type AskCards, partnersObstacle, publishWithCards } from './publishing.ts';
import { load, writeFiles } from './steps.ts';
import { type Wait, withWaiting } from './waiting.ts';

/** The inputs that the steps need from people. A script can supply them instead. */
export interface Attendance {
  readonly signer: Signer;
  readonly askCards: AskCards;
  readonly wait: Wait;
}

export interface AttendanceOptions {
  readonly file: string;
  readonly key: string;
  readonly wait: boolean;
}

export const attendedCommand = (name: string): Command =>
  new Command(name)
    .requiredOption('--key <file>', "the operator's signing key, for which the disks were made")
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .option('--no-wait', 'exit with code 6 where it would wait for others');

export async function atTerminal(
  { file, key, wait: waits }: AttendanceOptions,
  work: (attendance: Attendance) => Promise<void>,
): Promise<void> {
  const { runtime, people } = readDeployment(file);
  if (runtime !== 'appliance')
    fail(
      'configuration',
      `${file}: runtime: this is for appliances. "holdfast deploy generate" lists your steps`,
    );
  const signer = await openKeyAtTerminal(key);
  if (signer.key !== people.operator.key) fail('configuration', `${key} is not the key in people.operator`);
  const askCards: AskCards = ({ role, threshold, ceremony, token }, folders) => {
    say(`\nTo sign this entry, ${threshold} custodians type their cards for the role "${role}".`);
    return pinFromCards({ ceremony, token }, folders);
  };
  await withWaiting(waits, (wait) => work({ signer, askCards, wait }));
}

export function upCommand(): Command {
  return attendedCommand('up')
    .description("for appliances: get the witness's signature, install all hosts, and publish")
    .action((options: AttendanceOptions) =>
      atTerminal(options, (attendance) => bringUp(options.file, attendance)),
    );
}

const hasOwnRoots = (deployment: Deployment): boolean =>
  deployment.level === 'logged' && publisherOf(deployment) === deployment;

async function bringUp(file: string, { signer, askCards, wait }: Attendance): Promise<void> {
  await wait(async () => rootObstacle(await load({ file })));
  const context = await load({ file });
  // A successor is published by `deploy succeed`, from the first logged fleet's folder.
  const isLogged = hasOwnRoots(context.deployment);
  await writeFiles(context);
  await new Rollout(context, signer, say).install();
  if (isLogged) {
    await wait(() => partnersObstacle(context));
    await publishWithCards(context, askCards);
  }
  showNext('The fleet is up.', [
    'Check it: holdfast doctor',
    `Give users the folder ${CLIENTS}. They run: holdfast setup --profile ${CLIENTS}/profile.json`,
    ...(isLogged ? [`Unless you have done so, install the timer, as root: sh ${OPERATOR}/install.sh`] : []),
  ]);
}

async function rootObstacle({ deployment, ceremonies }: Context): Promise<string | undefined> {
  requireSameFleet(deployment, ceremonies);
  if (hasOwnRoots(deployment) && proposedRoots(ceremonies).length === 0)
    fail('missing', 'no ceremony has signed a root yet: run "holdfast deploy root"');
  try {
    await fetchSignedRoots(deployment, ceremonies);
    return undefined;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'missing') return `${error.message}.`;
    throw error;
  }
}
