/**
 * Implements `holdfast appliance firmware`: takes the next step of one host's firmware update. It can be
 * interrupted and repeated, because it asks the host how far the update has got.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { describeDifference } from '#appliance/firmware';
import {
  type AgentStatus,
  callAgent,
  enrol,
  fetchFirmware,
  fetchStatus,
  isSwitchedOff,
  requireApprovedPrograms,
} from '#appliance/operator-client';
import { type FirmwareChange, firmwareId } from '#protocol/attestation';
import { fail, HoldfastError, type Id } from '#protocol/base';
import * as v from '#protocol/schema';
import { askHost, type ReachedHost, reachHost, waitProofFor } from '../../appliance/custody-calls.ts';
import type { TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import type { Signer } from '../../signer.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { OPERATOR_CONFIG } from '../layout.ts';

export interface FirmwareOptions {
  readonly signer: Signer;
  /** The agent's URL of a sample host, which already has the new firmware and holds no secrets. */
  readonly like?: string;
  readonly cancel?: true;
  readonly withoutSpare?: true;
  readonly say: (line: string) => void;
}

export type FirmwareStep = 'proposed' | 'sealed' | 'updated' | 'cancelled';

interface Update extends FirmwareOptions {
  readonly deployment: Deployment;
  readonly ceremonies: CeremonyHistory;
  readonly custody: TpmCustody;
  readonly host: ReachedHost;
}

/** How long to wait for a host's restart. A server may take ten minutes before it boots anything. */
const RESTART_MS = 30 * 60_000;
const POLL_MS = 2_000;

export async function advanceFirmware(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  token: string,
  options: FirmwareOptions,
): Promise<FirmwareStep> {
  const custody =
    ceremonies.tpmCustodyOf(token) ??
    fail(
      'configuration',
      `the token ${token} is not in TPM custody. For a host with custodians, run "holdfast deploy enrol NODE"`,
    );
  const host = await reachHost(custody.published.host, options.signer);
  const { gate } =
    host.held ?? fail('missing', `the host of ${token} cannot open its token: run "holdfast doctor"`);
  if (gate?.policy === undefined)
    fail(
      'not-allowed',
      `the host of ${token} has no sealed policy: upgrade it, and run "holdfast appliance policy --key KEY"`,
    );
  const update: Update = { ...options, deployment, ceremonies, custody, host };
  const { records } = ceremonies;
  const change = records.nextFirmwareOf(token);
  const running = firmwareId(host.firmware);
  const isSealed = gate?.firmwares !== undefined;
  const isUpdated = change !== undefined && running === firmwareId(change.firmware);

  if (options.cancel) {
    if (isUpdated)
      fail('not-allowed', 'the host runs the new firmware: boot the old one first, or finish the update');
    await askHost(host.access, 'settleFirmware', gate?.firmwares?.[0] ?? running);
    records.dropNextFirmware(token);
    return 'cancelled';
  }
  if (options.like !== undefined) {
    if (isSealed || isUpdated)
      fail('not-allowed', 'a firmware update is unfinished: run this without --like, or with --cancel');
    records.saveNextFirmware(token, await measure(update, options.like));
    return 'proposed';
  }
  if (change === undefined)
    return fail(
      'configuration',
      `no firmware is proposed for ${token}: name a host that has it, with --like`,
    );
  if (!isUpdated) {
    // Have the host seal its secrets for the new firmware. If it has done so already, make a harmless call instead:
    // any call makes it retry a failed write, so that its quote matches its disk.
    await (isSealed ? askHost(host.access, 'nonce') : sealFor(update, change));
    return 'sealed';
  }
  if (isSealed) await settle(update, running);
  records.activateNextFirmware(token);
  return 'updated';
}

async function measure(
  { deployment, custody, host, signer, say }: Update,
  url: string,
): Promise<FirmwareChange> {
  const sample = await enrol(url);
  await requireApprovedPrograms(url, sample, deployment.appliance?.firmwarePrograms);
  const { firmware, image } = await reachHost({ ...sample, url }, signer);
  // Require the same image. Otherwise a firmware that changes the image's PCRs would go unnoticed, and the new seal
  // would never open.
  if (image !== host.image) fail('not-allowed', `the host at ${url} must run the image of ${custody.token}`);
  if (firmwareId(firmware) === firmwareId(host.firmware))
    fail('configuration', `the host at ${url} has the same firmware as that of ${custody.token}`);
  const before = await fetchFirmware(host.access.url);
  const next = await fetchFirmware(url);
  say(describeDifference({ ...before, firmware: host.firmware }, { ...next, firmware }));
  return { kind: 'firmware', sealingKey: custody.published.sealingKey, firmware };
}

async function sealFor(update: Update, change: FirmwareChange): Promise<void> {
  const { deployment, ceremonies, host } = update;
  await requireRedundancy(update);
  const proof = await waitProofFor(
    host.access,
    readLogAccess(deployment.at(OPERATOR_CONFIG)),
    ceremonies.changeId(change),
  );
  await askHost(host.access, 'admitFirmware', { firmware: change.firmware, proof });
}

const isSteady = ({ settled, custody }: AgentStatus): boolean =>
  settled && custody?.gate?.firmwares === undefined;

/**
 * Refuses the update unless the fleet would survive the loss of this host's token. An update can clear the TPM, or
 * give other measurements than on the sample host.
 */
async function requireRedundancy({ deployment, ceremonies, custody, withoutSpare }: Update): Promise<void> {
  for (const { name } of deployment.sites) {
    const { active, spare } = ceremonies.tokensOf(name);
    if (active === custody.token && spare === undefined && !withoutSpare)
      fail(
        'not-allowed',
        `${name} has no spare, and a failed update would destroy its token: add a spare, or pass --without-spare`,
      );
    const ownSpare =
      active === custody.token && !withoutSpare ? ceremonies.tpmCustodyOf(spare ?? '') : undefined;
    // A spare that does not answer is accepted, because spares are usually switched off.
    const spareStatus =
      ownSpare &&
      (await fetchStatus(ownSpare.appliance.url).catch((error) =>
        isSwitchedOff(error) ? undefined : Promise.reject(error),
      ));
    if (spareStatus && !isSteady(spareStatus))
      fail('not-allowed', `${spare} cannot open its token, or is in an update itself: run "holdfast doctor"`);
    const other = active === custody.token ? undefined : ceremonies.tpmCustodyOf(active);
    const status = other && (await fetchStatus(other.appliance.url));
    if (status && !isSteady(status))
      fail('not-allowed', `${name} is not ready, or in an update itself: update one host at a time`);
  }
}

/**
 * Restarts the host once more, and then removes the seal for the old firmware. A firmware's first boot may give
 * other measurements than all later ones, so only a second boot proves that the new seal works.
 */
async function settle({ custody, host, signer, say }: Update, firmware: Id): Promise<void> {
  say('Restarting the host, to see that the new firmware opens the token again.');
  await callAgent(host.access, '/v1/restart', v.unknown(), {});
  const findRestarted = async (): Promise<ReachedHost | undefined> => {
    const again = await reachHost(custody.published.host, signer);
    if (again.access.certificate === host.access.certificate) return undefined;
    const { settled, problem } = await fetchStatus(again.access.url);
    if (problem) fail('not-allowed', `the old firmware keeps its seal, because now ${problem.message}`);
    return settled ? again : undefined;
  };
  for (const endMs = performance.now() + RESTART_MS; performance.now() < endMs; await pause(POLL_MS)) {
    const restarted = await findRestarted().catch((error) => {
      if (!(error instanceof HoldfastError) || error.code === 'not-allowed') throw error;
    });
    if (restarted) return askHost(restarted.access, 'settleFirmware', firmware);
  }
  fail(
    'unreachable',
    'the host did not get ready again, so the old firmware keeps its seal: run "holdfast doctor"',
  );
}
