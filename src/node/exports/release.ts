/** Releases: their manifest, signature and archive. */

export { checkEntries, filterArchive, readArchive } from '../release/archive.ts';
export { checkRelease } from '../release/check.ts';
export { MANIFEST_FILE, type Manifest, measure, parseManifest } from '../release/manifest.ts';
export { LOW_MEMORY_ENVIRONMENT, LOW_MEMORY_FLAGS } from '../release/node-flags.ts';
export { isReleaseKey, NOTE_FILE, noteText, openNote, parseReleaseKey } from '../release/note.ts';
export { requireNoPackagesAbove, requireRootOwnedTree } from '../release/permissions.ts';
export { checkTree } from '../release/tree.ts';
