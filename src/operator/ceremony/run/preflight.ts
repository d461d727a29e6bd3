/** Looks at a ceremony's tokens and hosts before anybody is asked anything. It needs no PIN, and changes nothing. */
import { resolve } from 'node:path';
import { type ApplianceLocation, adoptedPinFile, resolveLocation, type TokenLocation } from '#hsm/config';
import { chooseProfile, claimsOf, RemoteToken } from '#hsm/provisioning';
import { hasVendorRoot } from '#node/appliance';
import { readSecret } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { fetchStatus } from '../../appliance/client.ts';
import { type Enrolment, requireApprovedPrograms } from '../../appliance/enrol.ts';
import { refusesOperator } from '../../appliance/status.ts';
import { requireHost } from '../../appliance/token.ts';
import type { Facts, Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyKind } from '../plans/kind.ts';
import { inspectStepId } from '../steps/common.ts';
import { checkStep } from './execute.ts';

interface FoundToken {
  /** Unknown for an HSM behind an appliance. */
  readonly isSimulated: boolean | undefined;
  readonly host?: Enrolment;
}

/** @param folder of a ceremony that has not begun @throws an error that names the token */
export async function requireTokens(kind: CeremonyKind, parameters: unknown, folder: string): Promise<void> {
  const plan = kind.plan(parameters);
  const found = new Map<string, FoundToken>();
  for (const [name, location] of Object.entries(kind.attended?.locations(parameters) ?? {}))
    await naming(`the token ${name}`, async () => {
      const token = await findToken(plan, name, location, folder);
      const twin =
        token.host && [...found].find(([, { host }]) => host?.certificate === token.host?.certificate);
      if (twin) fail('configuration', `it has the same host as ${twin[0]}, and each needs its own`);
      found.set(name, token);
    });

  const previewed = await preview(plan);
  for (const { certifies } of plan.steps)
    if (certifies !== undefined) {
      // A software TPM makes a new node count as simulated, so only a node without a host is known here.
      const isNewHardware = previewed.size === 0 && found.get(certifies.node)?.isSimulated === false;
      const isHardware = isListedAsHardware(plan, certifies.node) ?? isNewHardware;
      await naming(`the token ${certifies.spare}`, async () => requireFitSpare(certifies, found, isHardware));
    }
}

async function naming(subject: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    fail(error.code, `nothing was done: ${subject}: ${error.message}`, error.evidence, error);
  }
}

async function preview({ steps }: Plan<never>): Promise<RecordedFacts> {
  const read = new Map<string, Facts>();
  for (const step of steps)
    await naming(step.id, async () => {
      const facts = await step.preview?.();
      if (facts === undefined) return;
      checkStep(step, facts, read);
      read.set(step.id, facts);
    });
  return read;
}

async function findToken(
  { steps, participants }: Plan<never>,
  name: string,
  configured: TokenLocation,
  folder: string,
): Promise<FoundToken> {
  const isNew = steps.some(({ id }) => id === inspectStepId(name));
  const isSimulated = 'softhsm' in configured || undefined;
  if (configured.appliance) {
    const host = await requireAppliance(configured.appliance, isNew, participants?.operator.key ?? '');
    return { isSimulated, host };
  }
  if (isNew && isSimulated) return { isSimulated };

  const pinFile = adoptedPinFile(configured);
  if (pinFile !== undefined) readSecret(resolve(folder, pinFile), 'the PIN file');
  const { location, environment } = resolveLocation(folder, name, configured);
  const token = new RemoteToken(location, { environment, pin: () => fail('alarm', 'no PIN is known yet') });
  const { initialised, manufacturer, model } = await token.readSlot().finally(() => token.close());
  const isWantedBlank = isNew && pinFile === undefined;
  if (initialised === isWantedBlank)
    fail('configuration', isWantedBlank ? 'it is initialised, and must be blank' : 'it is not there');
  const info = { manufacturerID: String(manufacturer), model: String(model) };
  return {
    isSimulated: (location.claims ?? claimsOf(info, chooseProfile(info, location.profile))).simulated,
  };
}

async function requireAppliance(
  appliance: ApplianceLocation,
  isNew: boolean,
  operatorKey: string,
): Promise<Enrolment> {
  const { url, makers, policy, terms } = appliance;
  const refuse = (what: string): never => fail('configuration', `the host at ${url} ${what}`);
  const host = await requireHost(appliance);
  await requireApprovedPrograms(url, host, appliance.firmwarePrograms);
  const status = await fetchStatus(url);
  if (status.state === 'lost') refuse('has a token that it cannot open: see "holdfast appliance status"');
  if ((status.custody === undefined) !== isNew) refuse(`holds ${isNew ? 'a token already' : 'no token'}`);
  if (refusesOperator(status, operatorKey)) refuse("has a disk that was made for another operator's key");
  if (!isNew) return host;

  if (status.state !== 'unconfigured') refuse('has a node already: write its disk anew');
  const roots = policy?.vendorRoots ?? terms.makers;
  if (!hasVendorRoot(host.certificate, makers, { intermediates: host.intermediates, roots }))
    refuse('has a TPM of a vendor that the fleet has not sealed: run "holdfast appliance policy" first');
  return host;
}

/** @returns undefined if this ceremony makes the fleet */
function isListedAsHardware({ parameters: { entry } }: Plan<never>, node: string): boolean | undefined {
  if (typeof entry !== 'string') return undefined;
  const named = parseEntry(entry).fleets.flatMap(({ nodes }) => nodes.filter(({ name }) => name === node));
  return named.every(({ token }) => !token.simulated);
}

/** What would otherwise be refused in one of the last steps, when the spare has been made. */
function requireFitSpare(
  { node, certifier, spare }: NonNullable<Step<never>['certifies']>,
  found: ReadonlyMap<string, FoundToken>,
  isHardware: boolean,
): void {
  const [own, next] = [found.get(certifier), found.get(spare)];
  if (isHardware && next?.isSimulated)
    fail('configuration', `it is simulated, and ${node} needs its spare in a real HSM`);
  if (own?.host && own.host.image !== next?.host?.image)
    fail('configuration', `its host must run the same image as that of ${certifier}, ${own.host.image}`);
}
