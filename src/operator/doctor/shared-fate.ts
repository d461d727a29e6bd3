/**
 * Finds the vendors and providers whose single firmware update could lock out a fleet in TPM custody. It does
 * no I/O.
 */

import type { FirmwareChange } from '#protocol/attestation';
import type { TpmCustody } from '../ceremony/steps/tpm-custody.ts';
import { withFirmware } from '../publish/open-context.ts';

function updatersOf(held: TpmCustody | undefined, updates: readonly FirmwareChange[]): string[] {
  if (held === undefined) return [];
  const { provider, host } = withFirmware(held.published, updates);
  return [
    ...(provider === undefined ? [] : [`the provider ${provider}`]),
    ...(held.vendor === undefined ? [] : [`the vendor ${held.vendor}`]),
    `the firmware ${host.firmware.slice(0, 12)}`,
  ];
}

/**
 * Lists the vendors, providers and firmwares whose update could lock out a majority of the sites.
 * @param sites each site's active token and spare; undefined for a token whose PIN custodians have
 */
export function sharedFates(
  sites: readonly (readonly (TpmCustody | undefined)[])[],
  updates: readonly FirmwareChange[],
): string[] {
  return [...new Set(sites.flat().flatMap((host) => updatersOf(host, updates)))].filter((updater) => {
    const shut = sites.filter((hosts) => hosts.every((host) => updatersOf(host, updates).includes(updater)));
    return 2 * shut.length > sites.length;
  });
}
