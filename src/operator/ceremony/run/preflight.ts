/** Checks a ceremony's tokens and hosts before anybody is asked anything (docs/operate/ceremonies.md). */
import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Enrolment, fetchStatus, requireApprovedPrograms } from '#appliance/operator-client';
import { hasVendorRoot } from '#appliance/tpm';
import { type ApplianceLocation, adoptedPinFile, resolveLocation, type TokenLocation } from '#hsm/config';
import { chooseProfile, claimsOf, PAGES_MAX, RemoteToken } from '#hsm/provisioning';
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { requireHost } from '../../appliance/ceremony-token.ts';
import { refusesOperator } from '../../appliance/status.ts';
import type { Facts, Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyKind } from '../plans/kind.ts';
import { inspectStepId } from '../steps/common.ts';
import { checkStep } from './execute.ts';
import { type Finding, Findings, type Subject } from './findings.ts';
import { checkNewToken, checkWithoutLogin } from './new-token.ts';

interface FoundToken {
  /** Whether the token is simulated. Undefined for an HSM behind an appliance. */
  readonly isSimulated: boolean | undefined;
  readonly host?: Enrolment;
  /** Values that must differ between any two tokens of a ceremony, keyed by their name in the error message. */
  readonly unique?: Readonly<Record<string, string | undefined>>;
}

export interface CheckOptions {
  readonly report?: (finding: Finding) => void;
  readonly triesWrongPin?: boolean | undefined;
  /**
   * For a ceremony that has begun: the tokens that must still be untouched. The check logs in to no other token.
   */
  readonly only?: readonly string[];
}

interface Check extends CheckOptions {
  readonly plan: Plan<never>;
  readonly folder: string;
}

/**
 * Checks all tokens before a ceremony begins.
 * @param folder the ceremony's folder
 * @throws an error that names the first problem, after all are reported
 */
export async function requireTokens(
  kind: CeremonyKind,
  parameters: unknown,
  folder: string,
  options: CheckOptions = {},
): Promise<'passed' | 'incomplete'> {
  const plan = kind.plan(parameters);
  const findings = new Findings(options.report);
  if (Number(plan.parameters['pages']) > PAGES_MAX)
    findings.about('pages').refuse(`a token has at most ${PAGES_MAX}: state "accounts" instead`);
  const found = new Map<string, FoundToken>();
  for (const [name, location] of Object.entries(kind.attended?.locations(parameters) ?? {})) {
    const own = findings.about(`the token ${name}`);
    const token = await own.attempt(() => findToken({ ...options, plan, folder }, name, location, own));
    if (token === undefined) continue;
    refuseTwins(token, found, own);
    found.set(name, token);
  }

  const previewed = await preview(plan, findings);
  for (const certifies of plan.steps.flatMap((step) => step.certifies ?? [])) {
    if (!found.has(certifies.spare)) continue;
    // A new node is known to be hardware only if no appliance host is involved, because a software TPM would
    // make it count as simulated.
    const isNewHardware = previewed.size === 0 && found.get(certifies.node)?.isSimulated === false;
    const isHardware = isListedAsHardware(plan, certifies.node) ?? isNewHardware;
    await findings
      .about(`the token ${certifies.spare}`)
      .attempt(() => requireFitSpare(certifies, found, isHardware));
  }
  return findings.conclude();
}

function refuseTwins(
  { unique = {} }: FoundToken,
  others: ReadonlyMap<string, FoundToken>,
  findings: Subject,
): void {
  for (const [what, value] of Object.entries(unique))
    for (const [name, other] of others)
      if (value !== undefined && other.unique?.[what] === value)
        findings.refuse(`it has the same ${what} as ${name}, and each needs its own`);
}

async function preview({ steps }: Plan<never>, findings: Findings): Promise<RecordedFacts> {
  const read = new Map<string, Facts>();
  for (const step of steps)
    await findings.about(step.id).attempt(async () => {
      const facts = await step.preview?.();
      if (facts === undefined) return;
      checkStep(step, facts, read);
      read.set(step.id, facts);
    });
  return read;
}

async function findToken(
  check: Check,
  name: string,
  configured: TokenLocation,
  findings: Subject,
): Promise<FoundToken> {
  const { plan, only } = check;
  const isNew = plan.steps.some(({ id }) => id === inspectStepId(name));
  const isSimulated = 'softhsm' in configured || undefined;
  if (configured.appliance === undefined)
    return isNew && isSimulated
      ? { isSimulated }
      : findLocalToken(check, { name, configured, isNew }, findings);
  if (only !== undefined) return { isSimulated };
  const host = await requireAppliance(configured.appliance, isNew, plan.participants?.operator.key ?? '');
  if (!isSimulated) findings.add('incomplete', 'only the ceremony reaches an HSM behind an appliance');
  return { isSimulated, host, unique: { host: host.certificate } };
}

async function findLocalToken(
  { plan, folder, only, triesWrongPin = false }: Check,
  { name, configured, isNew }: { name: string; configured: TokenLocation; isNew: boolean },
  findings: Subject,
): Promise<FoundToken> {
  const files =
    'module' in configured && configured.tokenFiles && resolve(folder, configured.tokenFiles.folder);
  if (files && !existsSync(files)) fail('configuration', `the folder of its files is missing: ${files}`);
  const adopted = adoptedPinFile(configured);
  const pinFile = adopted && resolve(folder, adopted);
  const { location, environment } = resolveLocation(folder, name, configured);
  const pin = async () => ({ file: pinFile ?? fail('alarm', 'no PIN is known yet') });
  using token = new RemoteToken({ ...location, isTrial: true }, { environment, pin });
  const slot = await token.readSlot();
  if (!isNew && !slot['initialised']) fail('configuration', 'it is not there');
  if ('module' in configured) {
    const subject = { plan, name, token, slot, findings, configured, folder, triesWrongPin };
    if (!isNew)
      findings.add(
        'incomplete',
        "it is there. Only the custodians' cards open it, so nothing was tried in it",
      );
    else if (only?.includes(name) ?? true) await findings.attempt(() => checkNewToken(subject));
    else await checkWithoutLogin(subject);
  }
  const { manufacturer, model, serial, label } = slot;
  const info = { manufacturerID: String(manufacturer), model: String(model) };
  const identity = serial && slot['initialised'] ? JSON.stringify([info, serial, label]) : undefined;
  return {
    isSimulated: (location.claims ?? claimsOf(info, chooseProfile(info, location.profile))).simulated,
    unique: {
      'PIN file': pinFile && existsSync(pinFile) ? realpathSync(pinFile) : pinFile,
      'label and serial number': identity,
    },
  };
}

async function requireAppliance(
  appliance: ApplianceLocation,
  isNew: boolean,
  operatorKey: string,
): Promise<Enrolment> {
  const { url, makers: vendors, policy, terms: fixedPolicy } = appliance;
  const refuse = (what: string): never => fail('configuration', `the host at ${url} ${what}`);
  const host = await requireHost(appliance);
  await requireApprovedPrograms(url, host, appliance.firmwarePrograms);
  const status = await fetchStatus(url);
  if (status.state === 'lost')
    refuse('has a token that it cannot open: see "holdfast appliance status NODE"');
  if ((status.custody === undefined) !== isNew) refuse(`holds ${isNew ? 'a token already' : 'no token'}`);
  if (refusesOperator(status, operatorKey)) refuse("has a disk that was made for another operator's key");
  if (!isNew) return host;

  if (status.state !== 'unconfigured') refuse('has a node already: write its disk anew');
  const roots = policy?.vendorRoots ?? fixedPolicy.makers;
  if (!hasVendorRoot(host.certificate, vendors, { intermediates: host.intermediates, roots }))
    refuse(
      'has a TPM of a vendor that the fleet has not sealed: run "holdfast appliance policy --key KEY" first',
    );
  return host;
}

/** Whether the entry lists a node's token as hardware. It is undefined if this ceremony makes the fleet. */
function isListedAsHardware({ parameters: { entry } }: Plan<never>, node: string): boolean | undefined {
  if (typeof entry !== 'string') return undefined;
  const named = parseEntry(entry).fleets.flatMap(({ nodes }) => nodes.filter(({ name }) => name === node));
  return named.every(({ token }) => !token.simulated);
}

/**
 * Refuses an unsuitable spare early. Otherwise one of the last steps would refuse it, when it has already been
 * made.
 */
function requireFitSpare(
  { node, certifier, spare }: NonNullable<Step<never>['certifies']>,
  found: ReadonlyMap<string, FoundToken>,
  isHardware: boolean,
): void {
  const own = found.get(certifier);
  const next = found.get(spare);
  if (isHardware && next?.isSimulated)
    fail('configuration', `it is simulated, and ${node} needs its spare in a real HSM`);
  if (own?.host && own.host.image !== next?.host?.image)
    fail('configuration', `its host must run the same image as that of ${certifier}, ${own.host.image}`);
}
