/** The steps that the commands of `holdfast deploy` share: read a deployment, hold a ceremony, write the files. */

import { copyFileSync, createReadStream, mkdirSync, rmSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { readCopies } from '#hsm/provisioning';
import { EXIT, print, say } from '#platform/output';
import { fail, systemClock } from '#protocol/base';
import { type Participants, signersOf } from '../../ceremony/participants.ts';
import { DEPLOYMENT } from '../../ceremony/plans/deployment.ts';
import { warningsOf } from '../../ceremony/plans/kind.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { REMOTE_SIGNING } from '../../ceremony/plans/remote-signing.ts';
import { describeFinding } from '../../ceremony/run/findings.ts';
import { requireTokens } from '../../ceremony/run/preflight.ts';
import type { Prompter } from '../../ceremony/run/session.ts';
import { renderHtml } from '../../ceremony/script/html.ts';
import { buildScript } from '../../ceremony/script/script.ts';
import { COPIES_FILE } from '../../ceremony/steps/replacement.ts';
import { describeChange } from '../../ceremony/transcript/correction.ts';
import { firstParameters } from '../../deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import { requireInputs } from '../../deployment/ceremonies/inputs.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { restoreTokenOwner } from '../../deployment/ceremonies/token-owner.ts';
import { certifyHosts } from '../../deployment/certificates/certificates.ts';
import { readDeployment } from '../../deployment/file/read.ts';
import { readFleetLineage } from '../../deployment/fleet-lineage/lineage.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { requireCompatible } from '../../deployment/fleet-lineage/rules.ts';
import { Generation, type GenerationOptions, requireSameFleet } from '../../deployment/generate.ts';
import { CLIENTS, inside, SIGNING_SOCKET, within } from '../../deployment/layout.ts';
import { writeOperatorSecrets } from '../../deployment/logged/operator-secrets.ts';
import { firstRootOf } from '../../deployment/logged/root-ceremony.ts';
import { fetchSignedRoots } from '../../deployment/logged/roots.ts';
import { exportAdminFolders } from '../../deployment/machines/admin-folders.ts';
import { markUndelivered } from '../../deployment/machines/delivered-tokens.ts';
import { fleetViewFiles } from '../../deployment/machines/fleet-view.ts';
import { inventoryOf } from '../../deployment/machines/inventory.ts';
import { type Plan, showChanges, showDowntime } from '../../deployment/plan/plan.ts';
import { noteOf, readRelease } from '../../deployment/release/release.ts';
import { hasSecretPerNode, makeSnapshotSecrets } from '../../deployment/snapshots/secrets.ts';
import { holdCeremony, requireKeys } from '../ceremony/hold.ts';
import { checkDeployment } from '../doctor.ts';
import { nextSteps, showNext } from './next-steps.ts';
import { planResumption, type Resumption } from './resume.ts';

export interface LoadOptions {
  readonly file: string;
  readonly export?: string;
  readonly softhsm?: ReadonlyMap<string, string>;
  readonly tokenFiles?: ReadonlyMap<string, string>;
}

interface WriteOptions extends GenerationOptions {
  /** The names of tokens whose files may be delivered to their hosts a second time. */
  readonly resendsTokens?: readonly string[] | undefined;
}

export interface HoldOptions {
  /** The files of signing keys, by person. */
  readonly key?: ReadonlyMap<string, string>;
  readonly copies?: string;
  readonly script?: true;
  readonly check?: true;
  readonly strict?: true;
  readonly tryWrongPin?: true;
  /** Answers the ceremony's questions instead of people at the terminal. */
  readonly prompter?: Prompter;
}

export async function load({
  file,
  softhsm = new Map(),
  tokenFiles = new Map(),
  export: exportTo,
}: LoadOptions): Promise<Context> {
  const deployment = readDeployment(file);
  const ceremonies = new CeremonyHistory(deployment);
  requireCompatible(readFleetLineage({ deployment, ceremonies }));
  if (ceremonies.nextNumber > 1) requireSameFleet(deployment, ceremonies);
  const softHsms = new Map([...softhsm, ...tokenFiles].map(([node, folder]) => [node, resolve(folder)]));
  return { deployment, ceremonies, softHsms, exportTo, release: await readRelease(deployment) };
}

/**
 * Writes all generated files.
 * @returns the ceremonies as they are now, and what has changed
 */
export function writeFiles(
  { deployment, release, exportTo }: Context,
  options: WriteOptions = {},
): Promise<{ ceremonies: CeremonyHistory; plan: Plan }> {
  return withLineageLock(deployment, async () => {
    const ceremonies = new CeremonyHistory(deployment);
    await writeOperatorSecrets(deployment, ceremonies);
    if (deployment.logged?.log) await fetchSignedRoots(deployment, ceremonies);
    if (hasSecretPerNode(deployment)) makeSnapshotSecrets(deployment);
    const generation = new Generation({ deployment, ceremonies, release }, options);
    generation.write();
    showChanges(generation.plan);
    await certifyHosts(deployment);
    for (const token of options.resendsTokens ?? []) markUndelivered(deployment, token);
    if (exportTo !== undefined) {
      const folder = { deployment, ceremonies, release };
      const { revisions, files } = generation;
      const common = { ...within(CLIENTS, inside(CLIENTS, files)), ...fleetViewFiles(folder, revisions) };
      exportAdminFolders(deployment, inventoryOf(folder, revisions), common, exportTo);
    }
    generation.finish();
    return { ceremonies, plan: generation.plan };
  });
}

export async function generateAll(context: Context, options: WriteOptions = {}): Promise<void> {
  const { ceremonies, plan } = await writeFiles(context, options);
  showDowntime(plan);
  showNext('The files are written.', nextSteps({ ...context, ceremonies }, plan));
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
  if (options.check) return showChecked(await requireReady(loaded, kind, wanted, options), options);
  try {
    await perform(loaded, kind, wanted, options);
  } finally {
    for (const folder of loaded.softHsms.values()) restoreTokenOwner(folder);
  }
  // Advise `deploy generate` in case of a failure, because repeating this command would begin another
  // ceremony.
  say('\nIf the files cannot be written now, mend the cause and run "holdfast deploy generate".');
  await generateAll(loaded);
}

interface Ready extends Resumption {
  readonly folder: string;
  readonly verdict: 'passed' | 'incomplete' | 'begun';
}

function showChecked({ folder, verdict, changes }: Ready, { strict }: HoldOptions): void {
  const verdicts = {
    passed: 'The checks have passed. When all meet, run this command without --check.',
    incomplete:
      'The checks are incomplete: they found no problem, but could not try everything. When all meet, run this command without --check.',
    begun: `The ceremony in ${folder} has begun, so its tokens and hosts were not checked. To continue it, run this command without --check.`,
  };
  for (const change of changes)
    print(`The observers must confirm this correction: ${describeChange(change)}`);
  print(verdicts[verdict]);
  // Only --strict fails an incomplete check, because scripts that continue after exit code 0 must keep working with
  // blank tokens.
  if (strict && verdict !== 'passed') process.exitCode = EXIT.incomplete;
}

export async function requireReady(
  loaded: Context,
  kind: string,
  wanted: object,
  { key, tryWrongPin }: HoldOptions,
): Promise<Ready> {
  const { ceremonies, release } = loaded;
  const plan = kindOf(kind).plan(wanted);
  if (plan.participants && key) checkKeys(plan.participants, key);
  // Require a signed release now, because generating the files after the ceremony needs the signature.
  if (kind !== REMOTE_SIGNING && !('release' in wanted) && noteOf(release, ceremonies) === undefined)
    fail('configuration', `${release.file} is not signed yet: run "holdfast deploy sign" first`);
  // Skip this for a first ceremony, whose own checks list all problems at once.
  if (ceremonies.all.length > 0) requireInputs(loaded, kind, wanted);
  const begun = ceremonies.unfinished;
  if (begun !== undefined)
    return { ...planResumption(begun, plan, loaded.deployment), folder: begun.folder, verdict: 'begun' };

  const folder = join(ceremonies.folder, `${ceremonies.nextNumber}-${kind}`);
  const isSound = await checkDeployment(loaded.deployment, kind === DEPLOYMENT);
  const verdict = await requireTokens(kindOf(kind), wanted, folder, {
    triesWrongPin: tryWrongPin,
    report: (finding) => say(describeFinding(finding)),
  });
  if (!isSound)
    fail(
      'configuration',
      'the checks have failed, and nothing was done: correct these errors, and check again with holdfast doctor',
    );
  if (ceremonies.all.length === 0) requireInputs(loaded, kind, wanted);
  return { folder, verdict, parameters: wanted, changes: [] };
}

function checkKeys(participants: Participants, files: ReadonlyMap<string, string>): void {
  requireKeys(participants, files);
  const names = signersOf(participants).map(({ name }) => name);
  for (const [name, file] of files)
    if (!names.includes(name))
      say(`Warning: ${file} is not used: --key takes NAME=FILE, and the names are ${names.join(', ')}`);
}

/**
 * Checks a file of exported copies before the ceremony, because the spare opens it only after the custodians have
 * typed their cards.
 */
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
  const { ceremonies } = loaded;
  const { prompter, key = new Map() } = options;
  const { folder, parameters, changes } = await requireReady(loaded, kind, wanted, options);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (options.copies !== undefined) copyFileSync(options.copies, join(folder, COPIES_FILE));
  // Make the secrets before the ceremony, because a command that is interrupted after the last signature does not
  // run this function again.
  if (kind === DEPLOYMENT) makeSnapshotSecrets(loaded.deployment);
  const corrects = changes.length > 0;
  // The path is relative, because a socket's path must be short.
  const socket = relative('.', loaded.deployment.at(SIGNING_SOCKET));
  const shares = [ceremonies.folder];
  await holdCeremony({ kind, folder, parameters, corrects, shares, socket, prompter }, key);
  rmSync(join(folder, COPIES_FILE), { force: true });
}

/** Does what `holdfast deploy ceremony --root` does, with answers from a script. */
export async function holdFirstCeremony(file: string, prompter: Prompter): Promise<void> {
  const loaded = await load({ file });
  if (loaded.ceremonies.nextNumber === 1) {
    const root = await firstRootOf(loaded, systemClock());
    const parameters = firstParameters(loaded.deployment, loaded.release, systemClock(), root);
    await perform(loaded, DEPLOYMENT, parameters, { prompter });
  }
  await writeFiles(loaded);
}
