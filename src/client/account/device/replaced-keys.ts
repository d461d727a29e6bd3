/** Resolves the ids in a key's `replaces`. Pure. */
import { Epoch } from '../../history/format/epoch.ts';
import { secretOf } from '../../vault/account.ts';
import { backupKeysIn, type KeyList } from './key-list.ts';

/** Returns the backup keys that this key has replaced, newest first. */
export function keysReplacedBy(keys: KeyList, key: string): readonly string[] {
  const { replaces = [] } = keys.find((stored) => stored.key === key) ?? {};
  if (replaces.length === 0) return [];
  const byId = new Map(backupKeysIn(keys).map((known) => [Epoch.of(secretOf(known)).keyId, known]));
  return replaces.flatMap((id) => byId.get(id) ?? []);
}
