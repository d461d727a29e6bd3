/**
 * Stores the progress of the checks under the current key. It is kept in the storage, so that any device can
 * continue.
 */
import { decodeText } from '#protocol/api';
import { fromUtf8, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Catalogue } from './catalogue.ts';
import { readDocument, writeDocument } from './documents.ts';
import { sequenceOf } from './format/epoch.ts';
import type { Manifest } from './format/manifest.ts';
import { TAG_BYTES } from './primitives.ts';
import { type Session, unlessDamaged, unlessFailed } from './session.ts';

export interface CheckProgress {
  /** The last pack or manifest that this round has read, or empty at its start. */
  readonly last: string;
  /** Whether a round has ever ended. */
  readonly hasCoveredAll: boolean;
}

const schema: v.Schema<CheckProgress> = v.object({ last: v.string(), hasCoveredAll: v.boolean() });
const PROGRESS = {
  folder: 'checks',
  bytesMax: 1024,
  decode: (plain: Uint8Array) => decodeText(schema, fromUtf8(plain), 'the progress of checks'),
} as const;

/**
 * Reads the progress of the checks.
 * @returns the progress, and a function that replaces it
 */
export async function openCheckProgress(session: Session, { keys }: Catalogue) {
  const listing = await session.list('checks');
  const ids = keys.newestFirst([...listing.keys()].filter((id) => keys.isAuthentic(id)));
  const newest = ids.find((id) => keys.isCurrent(id));
  const found =
    newest === undefined
      ? undefined
      : await readDocument(session, keys, PROGRESS, listing, newest).catch(unlessDamaged);

  async function save(progress: CheckProgress): Promise<void> {
    const text = JSON.stringify(progress).padEnd(PROGRESS.bytesMax - TAG_BYTES);
    const sequence = newest === undefined ? 1 : sequenceOf(newest) + 1;
    await session.withRetries(() =>
      writeDocument(session, PROGRESS, keys.current.newId(sequence), utf8(text)),
    );
    for (const id of ids) await session.discard('checks', id);
  }
  return { ...(found?.content ?? { last: '', hasCoveredAll: false }), save };
}

/**
 * Tells whether a snapshot relies on packs of an earlier key that no check has read yet. Whoever stole that
 * key may have overwritten them, and a backup does not verify them.
 */
export async function isCheckDue(
  session: Session,
  catalogue: Catalogue,
  { chunks }: Manifest,
): Promise<boolean> {
  if (chunks.packs.every((pack) => catalogue.keys.isCurrent(pack))) return false;
  return !(await openCheckProgress(session, catalogue).catch(unlessFailed))?.hasCoveredAll;
}
