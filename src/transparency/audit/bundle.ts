/**
 * Audits one bundle: makes every check that a client makes before it registers (src/protocol/trust), and
 * reports findings. A check that fails only because time has passed counts as stale, not as bad.
 */

import type { Id } from '#protocol/base';
import { custodyOf, type EntryFleet, type EntryNode, type FleetEntry } from '#protocol/fleet';
import { replacementsOf, successionOf, tokensOf, withdrawnOf } from '#protocol/spares';
import { tryVerify } from '#protocol/statements';
import {
  type Check,
  Checklist,
  type CheckName,
  checkFleetSpread,
  checkSimulated,
  parseRoot,
  sharedOrganisation,
  signingFleets,
  type Trusted,
  type Verdict,
  type VerifyBundleOptions,
  verifyBundle,
} from '#protocol/trust';
import { auditNames } from './confusable-names.ts';
import { auditCustody, auditWaiting } from './custody.ts';
import { type Finding, finding } from './report.ts';
import { describeThreshold, OPERATOR_RUNS_LOG } from './root-terms.ts';
import { describeSoftwareTokens } from './software-tokens.ts';
import { auditStandbyWitness } from './standby-witness.ts';

/** The result of auditing one bundle. */
export interface BundleAudit {
  readonly findings: readonly Finding[];
  /**
   * Present only if a client would accept this bundle for a recovery. The keys are then verified, even if
   * they are stale.
   */
  readonly trusted?: Pick<Trusted, 'bundle' | 'entry' | 'roots' | 'seenAfter'>;
  /** The bundle's unverified contents, only for displaying a refused bundle. */
  readonly unverified: Verdict['unverified'];
}

/** The things that even a good bundle does not prove. Show them with the findings. */
export const BUNDLE_PROVES_NOT: readonly string[] = [
  'that a node runs the code it names: each node reports its own measurement, and a compromised node can report anything. Fewer compromised nodes than the threshold still learn nothing of any key.',
  'that a security module does what its vendor says. The attestation, where the entry names one, is as good as its vendor.',
  'that different names are different organisations: the operator chose the witness, the cosigners, and the names of the operators and regions in the entry.',
  'that the organisations that sign are honest: together they could show you a log made for you alone. Compare the keys with other people.',
  'that nobody guesses your passcode: a thief who signs in as you has ten tries. Choose a long passcode.',
];

/** Checks that may fail just because time has passed. */
const TIME: readonly CheckName[] = ['roots', 'validity', 'freshness'];

/**
 * Audits a fleet bundle. It makes every check that a client makes, and describes the results in words.
 * @param text the bundle, from anyone
 * @param given the pinned root, the policy, the time, and what was seen before
 * @returns the findings; `trusted` only if the keys are certain
 * @throws nothing: an invalid bundle or root gives findings
 * @example
 * const { findings } = auditBundle(text, { roots, policy, nowMs: Date.now(), verify: verifyP256 });
 * console.log(reportOf(findings, BUNDLE_PROVES_NOT).outcome);
 */
export function auditBundle(text: string, given: Omit<VerifyBundleOptions, 'purpose'>): BundleAudit {
  // An audit accepts and reports nodes that only a TPM protects. Only a client's profile decides whether that
  // is enough.
  const options = { ...given, policy: { allowTpmOnly: true, ...given.policy } };
  const registering = verifyBundle(text, { ...options, purpose: { kind: 'register' } });
  const fleet = anyFleet(registering.unverified.entry);
  const recovering = fleet && verifyBundle(text, { ...options, purpose: { kind: 'recover', fleet } });
  const ofFleets = checkFleets(registering.unverified, options);
  const checked = registering.checks.map((check) =>
    findingOf(
      worst([check, ...ofFleets.filter(({ name }) => name === check.name)]),
      recovering?.checks.find(({ name }) => name === check.name),
      registering.unverified,
    ),
  );
  const findings = checked.map((found) =>
    isUnreadable(found, given.roots) ? { ...found, result: 'unknown' as const } : found,
  );
  const { bundle, entry, roots, seenAfter } = recovering ?? registering;
  if (entry !== undefined)
    findings.push(
      ...auditNames(entry),
      ...auditTokens(entry),
      ...signingFleets(entry).flatMap(auditReadmission),
      ...signingFleets(entry).flatMap((listed) => auditCustody(listed, roots)),
      // Include retired fleets, whose hosts may still have their keys.
      ...entry.fleets.flatMap(auditWaiting),
    );
  if (roots !== undefined) findings.push(...auditStandbyWitness(roots));
  const trusted = bundle && entry && roots && seenAfter ? { bundle, entry, roots, seenAfter } : undefined;
  return { findings, unverified: registering.unverified, ...(trusted && { trusted }) };
}

/**
 * Tells whether a check failed because the bundle or the auditor's own root does not parse. That proves nothing,
 * because a copy or an editor may have damaged the file.
 */
function isUnreadable({ name, result }: Finding, pinnedRoot: string): boolean {
  if (result !== 'bad') return false;
  return name === 'bundle-form' || (name === 'roots' && !tryVerify(() => parseRoot(pinnedRoot.trim())));
}

/**
 * Runs the checks `spread` and `simulated` for every fleet in use. A client runs them only for the fleet that
 * it chose.
 */
function checkFleets(
  { entry, roots }: Verdict['unverified'],
  { policy }: Pick<VerifyBundleOptions, 'policy'>,
): readonly Check[] {
  const checklist = new Checklist(() => true);
  for (const fleet of entry === undefined ? [] : signingFleets(entry)) {
    checklist.check('spread', [fleet], (listed) => ({
      ...checkFleetSpread(listed, roots),
      // Warn if one organisation seems to run a threshold of the nodes. The check itself passes if the root allows
      // that, or if the names differ only by a number.
      ...(sharedOrganisation(listed.nodes, listed.fleet.threshold).length > 0 && { warning: true as const }),
    }));
    checklist.check('simulated', [fleet], (listed) => checkSimulated(listed, roots, policy));
  }
  return checklist.checks;
}

const worst = (checks: readonly [Check, ...Check[]]): Check =>
  checks.find(({ result }) => result === 'failed') ??
  checks.find(({ result }) => result === 'warning') ??
  checks[0];

function anyFleet(entry: FleetEntry | undefined): Id | undefined {
  const fleets = entry?.fleets ?? [];
  return (fleets.find(({ state }) => state === 'active') ?? fleets[0])?.fleet.id;
}

/** Extends a check's message for human readers: what the root allows, and what software tokens protect. */
function explained(
  check: Check,
  { entry, roots }: Verdict['unverified'],
): Pick<Finding, 'evidence'> & { message: string } {
  const { name, result, evidence } = check;
  if (name === 'third-parties' && roots && result !== 'skipped')
    return { message: `${check.message} ${describeThreshold(roots)}`, evidence };
  if (name === 'witness' && roots?.operatorRunsLog && result === 'passed')
    return {
      message: `${check.message} ${OPERATOR_RUNS_LOG}`,
      evidence: { ...evidence, operatorRunsLog: true },
    };
  const software = name === 'simulated' && 'nodes' in evidence && entry && describeSoftwareTokens(entry);
  return software
    ? { message: software, evidence: { ...evidence, softwareTokens: true } }
    : { message: check.message, evidence };
}

function findingOf(check: Check, recovering: Check | undefined, shown: Verdict['unverified']): Finding {
  const { name, result } = check;
  const { message, evidence } = explained(check, shown);
  const found = (as: Finding['result']) => finding(name, as, message, evidence);
  switch (result) {
    case 'passed':
      return found('operatorRunsLog' in evidence ? 'noted' : 'good');
    case 'warning':
      return found('noted');
    case 'skipped':
      return found('unknown');
    case 'failed':
      // Report `unknown` if there are enough cosigners for a recovery. The missing ones may be down, or may have
      // been shown another log.
      if (name === 'third-parties' && recovering?.result === 'passed') return found('unknown');
      return found(TIME.includes(name) && recovering?.result === 'warning' ? 'stale' : 'bad');
  }
}

/** For each replaced or withdrawn token that is not proven destroyed: whether only its host's TPM can open it. */
function oldTokens(fleet: EntryFleet, node: EntryNode): boolean[] {
  const destroyed = successionOf(fleet, node)?.destroyed?.map(({ incarnation }) => incarnation) ?? [];
  return tokensOf(fleet, node)
    .slice(0, replacementsOf(fleet, node))
    .filter((_, incarnation) => !destroyed.includes(incarnation))
    .concat(withdrawnOf(fleet, node))
    .map((token) => custodyOf(fleet, token)?.waysBack.length === 0);
}

const notDestroyed = (fleet: EntryFleet, node: EntryNode): number =>
  oldTokens(fleet, node).filter((isSealed) => !isSealed).length;
const notRetired = (fleet: EntryFleet, node: EntryNode): number =>
  oldTokens(fleet, node).filter((isSealed) => isSealed).length;

/**
 * @param entry its signatures must be verified
 * @returns a finding for each fleet in use that has a spare
 */
function auditTokens(entry: FleetEntry): readonly Finding[] {
  return signingFleets(entry)
    .filter(({ successions }) => successions !== undefined)
    .map((fleet) => {
      const { nodes, successions = [] } = fleet;
      const sum = (count: typeof notDestroyed) => nodes.reduce((all, node) => all + count(fleet, node), 0);
      const sites = nodes.filter((node) => notDestroyed(fleet, node) > 0).map(({ name }) => name);
      const counts = {
        spares: successions.filter(({ takenOver }) => !takenOver).length,
        replacements: sum(replacementsOf),
        notDestroyed: sum(notDestroyed),
        ...(fleet.custody && { notRetired: sum(notRetired) }),
      };
      const risk =
        sites.length === 0
          ? '.'
          : `, of ${sites.join(', ')}. Count each as compromised: tokens of ${fleet.fleet.threshold} different nodes allow unlimited guesses.`;
      const hosts = counts.notRetired
        ? ` Besides, replaced hosts in TPM custody that have not retired, and may still answer guesses: ${counts.notRetired}.`
        : '';
      const withdrawn = nodes.flatMap((node) => withdrawnOf(fleet, node)).length;
      const spares = withdrawn > 0 ? ` Withdrawn spares: ${withdrawn}.` : '';
      const message = `${counts.spares} of ${nodes.length} nodes have a spare. Replaced tokens: ${counts.replacements}.${spares} Not proven destroyed: ${counts.notDestroyed}${risk}${hosts}${describeRestore(fleet)}`;
      return finding(
        'tokens',
        sites.length === 0 && !counts.notRetired
          ? 'good'
          : sites.length < fleet.fleet.threshold
            ? 'noted'
            : 'bad',
        message,
        {
          fleet: fleet.fleet.id,
          ...counts,
        },
      );
    });
}

function auditReadmission({ fleet, nodes, readmitted }: EntryFleet): readonly Finding[] {
  if (readmitted === undefined) return [];
  const names = nodes.filter(({ id }) => readmitted.nodes.includes(id)).map(({ name }) => name);
  const message = `Entry ${readmitted.entry} readmitted ${names.join(', ')}, and that readmission is still active. It left each passcode at most three guesses, and gave up to three more to whoever had rolled a token back.`;
  return [finding('readmission', 'noted', message, { fleet: fleet.id, entry: readmitted.entry })];
}

/**
 * Describes a restore, and warns that the lost tokens still count as a risk, even though the restore was approved.
 * (Attack: the operator reports its tokens as dead, and keeps them.)
 */
function describeRestore({ restored }: EntryFleet): string {
  return restored === undefined
    ? ''
    : ` Entry ${restored.entry} restored this fleet from a snapshot, because tokens were reported lost. Its approval cannot prove that, so they count until they are proven destroyed, or a new fleet has replaced this one.`;
}
