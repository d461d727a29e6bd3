/**
 * Sets the extended attributes of restored entries, and says which are missing.
 *
 * Without an essential one, a restore is incomplete. The others belong to a file system or a service of the
 * host, such as `btrfs.compression` or `security.NTACL`. Backups have them only since release 0.5, and a restore
 * that was complete without them must stay so. They get a warning.
 */
import { isPrivileged, writeAttributes } from '../files/attributes.ts';
import { type Entry, splitPath } from '../format/tar/entry.ts';
import type { NotRestored } from './placement.ts';

const ESSENTIAL = /^(user\.|trusted\.|system\.posix_acl_|security\.capability$)/;

export interface Placed {
  readonly path: string;
  readonly entry: Entry;
}

interface Rights {
  readonly vouched: boolean;
  readonly owners: boolean;
}

type Selection = (name: string, entry: Entry) => boolean;

const isEssential: Selection = (name, { kind }) => kind !== 'symlink' && ESSENTIAL.test(name);

export async function restoreAttributes(
  all: readonly Placed[],
  rights: Rights,
): Promise<Record<'essential' | 'others', readonly NotRestored[]>> {
  return {
    essential: await restoreSelected(all, isEssential, rights),
    others: await restoreSelected(all, (name, entry) => !isEssential(name, entry), rights),
  };
}

async function restoreSelected(
  all: readonly Placed[],
  isSelected: Selection,
  { vouched, owners }: Rights,
): Promise<NotRestored[]> {
  const problems: NotRestored[] = [];
  const maySet = (name: string): boolean => owners || !isPrivileged(name);
  const files = all.flatMap(({ path, entry }) => {
    const selected = [...(entry.attributes ?? [])].filter(([name]) => isSelected(name, entry));
    const denied = selected.map(([name]) => name).filter((name) => !maySet(name));
    if (denied.length > 0)
      problems.push({
        path: splitPath(entry.path).join('/') || '.',
        why: `only root with --owners restores its extended attributes ${listOf(denied)}`,
      });
    const attributes = new Map(selected.filter(([name]) => maySet(name)));
    return attributes.size > 0 ? { path, attributes } : [];
  });
  if (files.length === 0) return problems;
  const reason = vouched ? await writeAttributes(files) : 'no device of yours vouches for the backup';
  if (reason === undefined) return problems;
  // setfattr does not say which one it could not set.
  const names = listOf(files.flatMap(({ attributes }) => [...attributes.keys()]));
  const why = `extended attributes or access lists are missing: ${reason} (one or more of ${names})`;
  return [{ path: '.', why }, ...problems];
}

const NAMES_SHOWN = 10;

function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const shown = distinct.slice(0, NAMES_SHOWN).join(', ');
  return distinct.length > NAMES_SHOWN ? `${shown} and ${distinct.length - NAMES_SHOWN} more` : shown;
}
