/**
 * Implements `holdfast appliance readmit`: asks the witness for an extra start for hosts that have used up their
 * allowance of unclean or unverified starts.
 */

import { fetchStatus } from '#appliance/operator-client';
import { writeAtomically } from '#platform/system';
import type { Change, Proposal } from '#protocol/attestation';
import { fail, HoldfastError, jsonText } from '#protocol/base';
import { askHost, reachHost } from '../../appliance/custody-calls.ts';
import { type Challenge, fetchApproval } from '../../appliance/wait-proof.ts';
import type { TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import type { Signer } from '../../signer.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { EXTRA_STARTS_FILE, OPERATOR_CONFIG } from '../layout.ts';

type ExtraStart = Extract<Change, { kind: 'extra-start' }>;

export interface Readmitted {
  /** The tokens that may start now. */
  readonly started: readonly string[];
  /** The tokens whose extra start the witness has yet to approve. */
  readonly proposed: readonly string[];
  /** For each host that an extra start cannot help, its name and the cause. */
  readonly leftOut: readonly string[];
}

export async function readmitHosts(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  signer: Signer,
): Promise<Readmitted> {
  const leftOut: string[] = [];
  const waiting = new Map<TpmCustody, ExtraStart>();
  for (const { name } of deployment.sites) {
    const custody = ceremonies.tpmCustodyOf(ceremonies.tokensOf(name).active);
    const change =
      custody &&
      (await extraStartFor(custody).catch((error: Error) => {
        leftOut.push(`${custody.token}: ${error.message}`);
      }));
    if (change) waiting.set(custody, change);
  }
  if (waiting.size === 0)
    fail('not-allowed', ['no host can use an extra start now: run "holdfast doctor"', ...leftOut].join('; '));
  const proposals = [...waiting.values()].map((change): Proposal => ({ fleet: ceremonies.fleetId, change }));
  writeAtomically(deployment.at(EXTRA_STARTS_FILE), jsonText(proposals), { isPublic: true });

  const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
  const started: string[] = [];
  const proposed: string[] = [];
  for (const [{ token, published }, change] of waiting) {
    const { access } = await reachHost(published.host, signer);
    const { nonce } = await askHost<Challenge>(access, 'nonce');
    const approval = await fetchApproval(log, ceremonies.changeId(change), nonce).catch((error) => {
      if (!(error instanceof HoldfastError && error.code === 'not-allowed')) throw error;
    });
    if (approval) await askHost(access, 'extraStart', { number: change.number, approval });
    (approval ? started : proposed).push(token);
  }
  return { started, proposed, leftOut };
}

/**
 * Builds the proposal of an extra start for one host.
 * @returns undefined if the host needs none
 * @throws if the host is unreachable, or an extra start would not help it
 */
async function extraStartFor({ published }: TpmCustody): Promise<ExtraStart | undefined> {
  const { allowances = [], custody } = await fetchStatus(published.host.url);
  if (custody === undefined) return fail('missing', 'its host cannot open the token');
  if (!allowances.some(({ isAwaited }) => isAwaited)) return undefined;
  const isHelped =
    allowances.some(({ what, isAwaited }) => isAwaited && what !== 'counter resets') &&
    allowances.some(({ what, left }) => what === 'extra starts' && left > 0);
  if (!isHelped) fail('not-allowed', 'it has used its extra start, or waits for a counter reset');
  return {
    kind: 'extra-start',
    sealingKey: published.sealingKey,
    number: (custody.gate?.extraStarts ?? 0) + 1,
  };
}
