/** What a snapshot lacks beside its parent. Only names and sizes count. */
import { type Manifest, sizeOf } from '../format/manifest.ts';
import type { GoneItem } from '../types.ts';

export function goneFrom(parent: Manifest, next: Manifest): GoneItem[] {
  const gone: GoneItem[] = [];
  for (const { name, bytes } of parent.items.values()) {
    const left = next.items.get(name);
    if (left === undefined) gone.push({ name, bytes, isAbsent: true });
    else if (left.bytes < bytes) gone.push({ name, bytes: bytes - left.bytes, isAbsent: false });
  }
  return gone;
}

export function isMostOf(parent: Manifest, gone: readonly GoneItem[]): boolean {
  const { items, bytes } = sizeOf(parent);
  const goneItems = gone.filter(({ isAbsent }) => isAbsent).length;
  const goneBytes = gone.reduce((sum, item) => sum + item.bytes, 0);
  return 2 * goneItems > items || 2 * goneBytes > bytes;
}
