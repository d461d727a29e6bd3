/** Finds who could end a fleet in TPM custody by one firmware update. Pure. */
import type { TpmCustody } from '../ceremony/steps/tpm-custody.ts';

function updatersOf(held: TpmCustody | undefined): string[] {
  if (held === undefined) return [];
  const { provider, host } = held.published;
  return [
    ...(provider === undefined ? [] : [`the provider ${provider}`]),
    ...(held.vendor === undefined ? [] : [`the vendor ${held.vendor}`]),
    `the firmware ${host.firmware.slice(0, 12)}`,
  ];
}

/** @param sites for each, its token in force and its spare; undefined where custodians have the PIN */
export function sharedFates(sites: readonly (readonly (TpmCustody | undefined)[])[]): string[] {
  return [...new Set(sites.flat().flatMap(updatersOf))].filter((updater) => {
    const shut = sites.filter((hosts) => hosts.every((host) => updatersOf(host).includes(updater)));
    return 2 * shut.length > sites.length;
  });
}
