/**
 * Generates the settings and files for `storePin`, with which a host restarts without custodians
 * (docs/operate/nodes.md).
 */
import { join } from 'node:path';
import { type PinProtection, pinProtection } from '#hsm/config';
import { readText } from '#platform/system';
import * as v from '#protocol/schema';
import type { Deployment, Site } from '../deployment.ts';
import { type Files, HOSTS, PROJECT } from '../layout.ts';

/** The risk of each kind of PIN storage. Custodians read it on their sheets, and before they type their cards. */
export const STORAGE_NOTICES: Readonly<Record<PinProtection, string>> = {
  tpm: 'Whoever has the machine with its TPM can get the PIN.',
  disk: 'No TPM protects it: whoever has its disks, or copies of them, can get the PIN.',
};

/** Where Compose mounts the volume in which a core stores its PIN. */
export const PIN_VOLUME = '/var/lib/holdfast-pin';
/**
 * Names the Kubernetes Secret for a PIN after its namespace. The core's ClusterRole covers this name in every
 * namespace, and another fleet may have a site of the same name.
 */
export const pinSecretOf = (namespace: string): string => `holdfast-pin-${namespace}`;

/** Builds the `pinStore` block of node.json. */
export function pinStoreOf(
  runtime: Deployment['runtime'],
  protection: PinProtection,
  namespace = 'holdfast',
): object {
  if (runtime === 'compose') return { protection, file: `${PIN_VOLUME}/pin` };
  if (runtime === 'kubernetes') return { protection, kubernetesSecret: pinSecretOf(namespace) };
  return { protection, socket: '/run/holdfast-pin' };
}

/** Generates the script and units that store the PIN on a host with systemd. */
export function pinStoreFiles({ storePin }: Site): Files {
  if (storePin === undefined) return {};
  const source = (name: string): string => readText(join(PROJECT, 'deploy', name));
  return {
    'etc/pin-store.sh': source('pin-store.sh'),
    'units/holdfast-pin.socket': source('holdfast-pin.socket'),
    'units/holdfast-pin@.service': source('holdfast-pin@.service'),
  };
}

const generatedConfig = v.object({ pinStore: v.object({ protection: pinProtection }) });

function generatedProtection({ at }: Deployment, site: Site): PinProtection | undefined {
  try {
    return v.parse(generatedConfig, JSON.parse(readText(at(`${HOSTS}/${site.name}/etc/node.json`)))).pinStore
      .protection;
  } catch {
    return undefined;
  }
}

/**
 * Warns of sites that drop or change a stored PIN, which stays valid in copies of their disks. Call this before the
 * host folders are rewritten, because it reads the old setting from them.
 */
export function pinStoreWarnings(deployment: Deployment): string[] {
  return deployment.sites.flatMap((site) => {
    const before = generatedProtection(deployment, site);
    if (before === undefined || before === site.storePin || site.storePin === 'disk') return [];
    return `${site.name} had "storePin: ${before}". Its core deletes that PIN when it starts with the new folder, but copies of its disk stay valid. To change the PIN, run "holdfast deploy custody ${site.role} --site ${site.name}".`;
  });
}
