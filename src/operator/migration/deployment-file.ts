/** Renames the old keys of a deployment file. It changes only their names, so comments and layout stay. Pure. */
import { type Document, isAlias, isCollection, isMap, isScalar } from 'yaml';
import type { FoundKey } from '#platform/system';
import { fail } from '#protocol/base';
import { refuseBoth } from './json-files.ts';

/** Follows aliases, so that a key which several sites share is renamed at its anchor. */
function nodeAt(document: Document, path: readonly string[]): unknown {
  let node: unknown = document.contents;
  for (const key of path) {
    const child = isCollection(node) ? node.get(key, true) : undefined;
    node = isAlias(child) ? child.resolve(document) : child;
  }
  return node;
}

/** Returns the offset of the key's name in the text. */
function offsetOf(text: string, document: Document, { path, successor }: FoundKey): number {
  const name = path.at(-1) ?? '';
  const parent = nodeAt(document, path.slice(0, -1));
  if (isMap(parent) && parent.has(successor)) refuseBoth(path.join('.'), successor);
  const keys = isMap(parent) ? parent.items.map(({ key }) => key).filter(isScalar) : [];
  const [start = 0, end = 0] = keys.find(({ value }) => value === name)?.range ?? [];
  // The range includes quotes.
  const within = text.slice(start, end).indexOf(name);
  return within < 0
    ? fail('configuration', `${path.join('.')}: rename it to ${successor} by hand`)
    : start + within;
}

export function renameKeys(text: string, document: Document, found: readonly FoundKey[]): string {
  const byOffset = new Map(found.map((key) => [offsetOf(text, document, key), key]));
  let renamed = text;
  // Rename from the end of the text, so that the earlier offsets stay valid.
  for (const [offset, { path, successor }] of [...byOffset].sort(([a], [b]) => b - a))
    renamed = renamed.slice(0, offset) + successor + renamed.slice(offset + (path.at(-1) ?? '').length);
  return renamed;
}
