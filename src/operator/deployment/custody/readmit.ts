/** `holdfast appliance readmit`: gets hosts that have used their allowance of starts one more from the witness. */
import { writeAtomically } from '#platform/system';
import type { Change, Proposal } from '#protocol/attestation';
import { fail, HoldfastError, jsonText } from '#protocol/base';
import { fetchStatus } from '../../appliance/client.ts';
import { askHost, reachHost } from '../../appliance/custody.ts';
import { type Challenge, fetchApproval } from '../../appliance/wait-proof.ts';
import type { TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import type { Signer } from '../../ceremony/transcript/signature.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import type { Deployment } from '../deployment.ts';
import type { History } from '../history.ts';
import { EXTRA_STARTS_FILE, OPERATOR_CONFIG } from '../layout.ts';

type ExtraStart = Extract<Change, { kind: 'extra-start' }>;

/** @returns the tokens that may start now, and those for which the witness has yet to approve it */
export async function readmitHosts(
  deployment: Deployment,
  history: History,
  signer: Signer,
): Promise<{ started: string[]; proposed: string[] }> {
  const waiting = new Map<TpmCustody, ExtraStart>();
  for (const { name } of deployment.sites) {
    const custody = history.tpmCustodyOf(history.tokensOf(name).inForce);
    const change = custody && (await extraStartFor(custody));
    if (change) waiting.set(custody, change);
  }
  if (waiting.size === 0)
    fail(
      'not-allowed',
      'no host that answers waits for a start and has an extra one left: run "holdfast doctor"',
    );
  const proposals = [...waiting.values()].map((change): Proposal => ({ fleet: history.fleetId, change }));
  writeAtomically(deployment.at(EXTRA_STARTS_FILE), jsonText(proposals), { isPublic: true });

  const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
  const started: string[] = [];
  const proposed: string[] = [];
  for (const [{ token, published }, change] of waiting) {
    const { access } = await reachHost(published.host, signer);
    const { nonce } = await askHost<Challenge>(access, 'nonce');
    const approval = await fetchApproval(log, history.changeId(change), nonce).catch((error) => {
      if (!(error instanceof HoldfastError && error.code === 'not-allowed')) throw error;
    });
    if (approval) await askHost(access, 'extraStart', { number: change.number, approval });
    (approval ? started : proposed).push(token);
  }
  return { started, proposed };
}

async function extraStartFor({ published }: TpmCustody): Promise<ExtraStart | undefined> {
  const { allowances = [], custody } = (await fetchStatus(published.host.url).catch(() => undefined)) ?? {};
  const isHelped =
    allowances.some(({ what, isAwaited }) => isAwaited && what !== 'counter resets') &&
    allowances.some(({ what, left }) => what === 'extra starts' && left > 0);
  const number = (custody?.gate?.extraStarts ?? 0) + 1;
  return isHelped ? { kind: 'extra-start', sealingKey: published.sealingKey, number } : undefined;
}
