/** Reads the earlier snapshots in which a backup of `Backups` looks for vanished files. */
import { systemRandom, toHex } from '#protocol/base';
import type { Catalogue } from '../catalogue.ts';
import { lineagesOf } from '../entry.ts';
import type { BackupPolicy } from '../writer/policy.ts';
import type { Base } from './base.ts';
import type { ReadBase } from './descent.ts';
import type { EarlierItem, VanishedFile, VanishedSources } from './vanished.ts';

/** @param protectedIds the snapshots that release 0.9 has protected for their files */
export async function readVanishedSources(
  catalogue: Catalogue,
  read: ReadBase,
  policy: BackupPolicy,
  parent: Base | undefined,
  protectedIds: readonly string[],
): Promise<VanishedSources> {
  const known: EarlierItem[] = [];
  const unreadable: VanishedFile[] = [];
  for (const file of policy.vanished) {
    const base = await read(file.snapshot);
    const stored = base?.manifest.items.get(file.item);
    if (base && stored) known.push({ base, stored });
    else if (catalogue.records.has(file.snapshot)) unreadable.push(file);
  }
  const protectedForFiles: Base[] = [];
  for (const id of protectedIds) {
    const base = await read(id);
    if (base !== undefined) protectedForFiles.push(base);
  }

  const lineages = lineagesOf(catalogue, [...protectedIds, parent?.id ?? '']);
  const databases = lineages.flatMap(({ database = [], otherDatabases = [] }) =>
    [database, otherDatabases].flat(),
  );
  const names = new Set([
    policy.mainName,
    ...[...databases, ...policy.otherDatabases].map(({ name }) => name),
  ]);
  const batch = toHex(systemRandom(4));
  const takenNames = new Set(
    policy.vanished.filter(({ isNameTaken }) => isNameTaken).map(({ name }) => name),
  );
  return {
    parent,
    protectedForFiles,
    known,
    unreadable,
    takenNames,
    batch,
    isDatabase: (name) => names.has(name),
  };
}
