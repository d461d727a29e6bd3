/**
 * Protects packs that manifests under unknown keys may need. A key that this device does not know may be a
 * later one, even if the vault calls the device's key current: a stale tablet can store its old key after the
 * account was deleted. Snapshots of a later key name packs of this one.
 */
import type { Catalogue } from '../catalogue.ts';
import { digestOfIds } from '../format/epoch.ts';
import type { Lineage } from '../format/record.ts';

export const foreignManifests = ({ manifests, keys }: Catalogue): string[] =>
  [...manifests.keys()].filter((id) => keys.epochOf(id) === undefined);

const recordedFor = ({ entries }: Catalogue, manifests: string): Lineage['shared'] =>
  entries
    .map(({ status, record }) => (status === 'ok' ? record?.content.lineage?.shared : undefined))
    .find((shared) => shared?.manifests === manifests);

/**
 * Returns the data that a new record stores about manifests under unknown keys: the newest pack at the time when
 * they were first seen. A manifest cannot name a pack that was made after it.
 */
export function describeSharing(catalogue: Catalogue): Pick<Lineage, 'shared'> {
  const { keys, inventory } = catalogue;
  const foreign = foreignManifests(catalogue);
  if (foreign.length === 0) return {};
  const manifests = digestOfIds(foreign);
  const [lastPack = ''] = keys.newestFirst([...inventory.packs.keys()].filter((pack) => keys.epochOf(pack)));
  return { shared: recordedFor(catalogue, manifests) ?? { manifests, lastPack } };
}

/**
 * Finds the packs that a prune must not delete.
 * @returns a function that tells whether a manifest of an unknown key may name a pack
 */
export function sharedPacks(catalogue: Catalogue): (pack: string) => boolean {
  const lastPack = describeSharing(catalogue).shared?.lastPack;
  return (pack) => Boolean(lastPack && !catalogue.keys.isBefore(lastPack, pack));
}
