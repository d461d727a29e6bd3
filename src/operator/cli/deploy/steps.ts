/** The steps that the commands of `holdfast deploy` share: read a deployment, hold a ceremony, write the files. */

import { copyFileSync, createReadStream, mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { readCopies } from '#hsm/provisioning';
import { print, say } from '#platform/output';
import { fail, systemClock } from '#protocol/base';
import { type Participants, signersOf } from '../../ceremony/participants.ts';
import { DEPLOYMENT } from '../../ceremony/plans/deployment.ts';
import { warningsOf } from '../../ceremony/plans/kind.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { requireTokens } from '../../ceremony/run/preflight.ts';
import type { Prompter } from '../../ceremony/run/session.ts';
import { renderHtml } from '../../ceremony/script/html.ts';
import { buildScript } from '../../ceremony/script/script.ts';
import { COPIES_FILE } from '../../ceremony/steps/replacement.ts';
import { certifyHosts } from '../../deployment/certificates.ts';
import { firstParameters } from '../../deployment/first-ceremony.ts';
import { generate, requireSameFleet } from '../../deployment/generate.ts';
import { History } from '../../deployment/history.ts';
import type { Context } from '../../deployment/later-ceremonies.ts';
import { withDeploymentLock } from '../../deployment/layout.ts';
import { writeOperatorSecrets } from '../../deployment/logged/operator-secrets.ts';
import { firstRootOf } from '../../deployment/logged/root-ceremony.ts';
import { readDeployment } from '../../deployment/read.ts';
import { noteOf, readRelease } from '../../deployment/release.ts';
import { makeSnapshotSecret } from '../../deployment/snapshots.ts';
import { holdCeremony, requireKeys } from '../ceremony/hold.ts';
import { requireSoundDeployment } from '../doctor.ts';
import { showGenerated } from './next-steps.ts';

export interface LoadOptions {
  readonly file: string;
  readonly softhsm?: ReadonlyMap<string, string>;
}

export interface HoldOptions {
  /** The files of signing keys, by person. */
  readonly key?: ReadonlyMap<string, string>;
  readonly copies?: string;
  readonly script?: true;
  readonly check?: true;
  /** Answers in place of people at the terminal. */
  readonly prompter?: Prompter;
}

export async function load({ file, softhsm = new Map() }: LoadOptions): Promise<Context> {
  const deployment = readDeployment(file);
  const history = new History(deployment);
  if (history.nextNumber > 1) requireSameFleet(deployment, history);
  const softHsms = new Map([...softhsm].map(([node, folder]) => [node, resolve(folder)]));
  return { deployment, history, softHsms, release: await readRelease(deployment) };
}

/** @returns the history as it is now */
export function writeFiles({ deployment, release }: Context): Promise<History> {
  return withDeploymentLock(deployment, async () => {
    const history = new History(deployment);
    await writeOperatorSecrets(deployment, history);
    generate(deployment, history, release);
    await certifyHosts(deployment);
    return history;
  });
}

export async function generateAll(context: Context): Promise<void> {
  showGenerated(context.deployment, await writeFiles(context), context.release);
}

/** Holds a ceremony, writes the files, and says what comes next. */
export async function hold(
  loaded: Context,
  kind: string,
  wanted: object,
  options: HoldOptions,
): Promise<void> {
  if (options.script)
    return print(
      renderHtml(buildScript(kindOf(kind).plan(wanted), warningsOf(kindOf(kind), wanted))).trimEnd(),
    );
  if (options.check) {
    const folder = await requireReady(loaded, kind, wanted, options);
    if (loaded.history.unfinished)
      return print(
        `The ceremony in ${folder} has begun, so its tokens and hosts were not checked. To continue it, run this command without --check.`,
      );
    return print('The checks have passed. When all meet, run this command without --check.');
  }
  await perform(loaded, kind, wanted, options);
  // The same command would begin another ceremony.
  say('\nIf the files cannot be written now, mend the cause and run "holdfast deploy generate".');
  await generateAll(loaded);
}

/** @returns the ceremony's folder */
async function requireReady(
  loaded: Context,
  kind: string,
  wanted: object,
  { key }: HoldOptions,
): Promise<string> {
  const { history, release } = loaded;
  const plan = kindOf(kind).plan(wanted);
  if (plan.participants && key) checkKeys(plan.participants, key);
  // Afterwards the files are generated, which needs the signature.
  if (!('release' in wanted) && noteOf(release, history) === undefined)
    fail('configuration', `${release.file} is not signed yet: run "holdfast deploy sign" first`);
  const begun = history.unfinished;
  if (begun !== undefined && (begun.plan !== kind || undated(begun.parameters) !== undated(plan.parameters)))
    fail(
      'configuration',
      `the ceremony in ${begun.folder} is unfinished, and began with another command or file. Finish it with those. If it has not touched a token yet, you can remove that folder instead`,
    );
  if (begun === undefined) await requireSoundDeployment(loaded.deployment, kind === DEPLOYMENT);
  const folder = begun?.folder ?? join(history.folder, `${history.nextNumber}-${kind}`);
  if (begun === undefined) await requireTokens(kindOf(kind), wanted, folder);
  return folder;
}

function checkKeys(participants: Participants, files: ReadonlyMap<string, string>): void {
  requireKeys(participants, files);
  const names = signersOf(participants).map(({ name }) => name);
  for (const [name, file] of files)
    if (!names.includes(name))
      say(`Warning: ${file} is not used: --key takes NAME=FILE, and the names are ${names.join(', ')}`);
}

/** The spare opens the copies only after the custodians have typed their cards. */
export async function requireCopiesOf(node: string, file: string): Promise<void> {
  const site = await readCopies(createInterface(createReadStream(file)));
  if (site !== node) fail('configuration', `--copies: ${file} was exported for ${site}, not for ${node}`);
}

/** Begins or resumes a ceremony. */
export async function perform(
  loaded: Context,
  kind: string,
  wanted: object,
  options: HoldOptions,
): Promise<void> {
  const { history, release } = loaded;
  const { prompter, key = new Map() } = options;
  const folder = await requireReady(loaded, kind, wanted, options);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (options.copies !== undefined) copyFileSync(options.copies, join(folder, COPIES_FILE));
  // Now, because a command that is cut short after the last signature does not come here again.
  if (kind === DEPLOYMENT) makeSnapshotSecret(loaded.deployment, release);
  const parameters = history.unfinished?.parameters ?? wanted;
  await holdCeremony({ kind, folder, parameters, shares: [history.folder], prompter }, key);
  rmSync(join(folder, COPIES_FILE), { force: true });
}

/** Does what `holdfast deploy ceremony --root` does, with answers from a script. */
export async function holdFirstCeremony(file: string, prompter: Prompter): Promise<void> {
  const loaded = await load({ file });
  if (loaded.history.nextNumber === 1) {
    const root = await firstRootOf(loaded, systemClock());
    const parameters = firstParameters(loaded.deployment, loaded.release, systemClock(), root);
    await perform(loaded, DEPLOYMENT, parameters, { prompter });
  }
  await writeFiles(loaded);
}

const DATES = ['validFrom', 'validUntil', 'expires'];
const undated = (parameters: object): string =>
  JSON.stringify(parameters, (key, value) => (DATES.includes(key) ? '' : value));
