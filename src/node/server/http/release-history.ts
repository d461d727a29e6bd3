/** Remembers since when a node runs its release, so that the daily check can find an upgrade that was left half done. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ReleaseHistory, releaseHistory } from '#platform/installation';
import { writeAtomically } from '#platform/system';
import { decodeText } from '#protocol/api';
import { jsonText } from '#protocol/base';
import { tryVerify } from '#protocol/statements';

const RELEASES_MAX = 16;

/** Adds the running release to the history in `dataDir`, unless it is the last one there. */
export function recordRelease(dataDir: string, measurement: string): ReleaseHistory {
  const file = join(dataDir, 'releases.json');
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '[]';
  // A damaged file is replaced.
  const saved = tryVerify(() => decodeText(releaseHistory, text, file)) ?? [];
  if (saved.at(-1)?.measurement === measurement) return saved;

  const history = [...saved, { measurement, sinceMs: Date.now() }].slice(-RELEASES_MAX);
  try {
    writeAtomically(file, jsonText(history));
  } catch {
    // A node must start on a full disk too, which it then reports. Its next start tries this again.
  }
  return history;
}
