/** Looks at a ceremony's tokens before anybody is asked anything. It needs no PIN. */
import { resolve } from 'node:path';
import { type ApplianceLocation, adoptedPinFile, resolveLocation } from '#hsm/config';
import { RemoteToken } from '#hsm/provisioning';
import { readSecret } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import { fetchStatus } from '../../appliance/client.ts';
import { requireApprovedPrograms } from '../../appliance/enrol.ts';
import { requireHost } from '../../appliance/token.ts';
import type { CeremonyKind } from '../plans/kind.ts';
import { inspectStepId } from '../steps/common.ts';

/** @param folder of a ceremony that has not begun @throws an error that names the token */
export async function requireTokens(kind: CeremonyKind, parameters: unknown, folder: string): Promise<void> {
  const { steps } = kind.plan(parameters);
  for (const [name, configured] of Object.entries(kind.attended?.locations(parameters) ?? {})) {
    const isNew = steps.some(({ id }) => id === inspectStepId(name));
    if (configured.appliance) await requireAppliance(name, configured.appliance, isNew);
    if (configured.appliance || (isNew && 'softhsm' in configured)) continue;
    const pinFile = adoptedPinFile(configured);
    const { location, environment } = resolveLocation(folder, name, configured);
    const token = new RemoteToken(location, { environment, pin: () => fail('alarm', 'no PIN is known yet') });
    try {
      if (pinFile !== undefined) readSecret(resolve(folder, pinFile), 'the PIN file');
      const isWantedBlank = isNew && pinFile === undefined;
      if ((await token.readSlot())['initialised'] === isWantedBlank)
        fail('configuration', isWantedBlank ? 'it is initialised, and must be blank' : 'it is not there');
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      fail(error.code, `nothing was done: the token ${name}: ${error.message}`, error.evidence, error);
    } finally {
      token.close();
    }
  }
}

async function requireAppliance(name: string, appliance: ApplianceLocation, isNew: boolean): Promise<void> {
  const { url } = appliance;
  await requireApprovedPrograms(appliance.url, await requireHost(appliance), appliance.firmwarePrograms);
  if (((await fetchStatus(url)).custody === undefined) !== isNew)
    fail(
      'configuration',
      `nothing was done: the host of ${name} at ${url} holds ${isNew ? 'a token already' : 'no token'}`,
    );
}
