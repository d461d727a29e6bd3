/** Reads files for a backup. */
import { itemOfFile } from '../../../history/files/file-item.ts';
import type { Item } from '../../../history/types.ts';
import { nodeFileSystem } from './file-system.ts';

/**
 * Makes an item of a file. A file that has changed is read again, whatever its `version` says. One that keeps
 * changing while it is read counts as unreadable.
 * @param name the item's name
 * @param path where the file is on this device
 * @param options the item's other properties
 * @returns an item for `History.backup`
 * @throws nothing: the backup opens the file if it needs to
 * @example
 * const backUp = (marks: string[]) => history.backup([fileItem('messages.db', 'copy.db', { inPlace: true })], { marks });
 */
export function fileItem(name: string, path: string, options: Omit<Item, 'name' | 'data'> = {}): Item {
  return { ...itemOfFile(nodeFileSystem, name, path), ...options };
}
