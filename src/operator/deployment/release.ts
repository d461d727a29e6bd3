/** The release that a deployment file names, and its signature. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import {
  checkEntries,
  measure,
  NOTE_FILE,
  noteText,
  openNote,
  parseManifest,
  parseReleaseKey,
  readArchive,
} from '#node/release';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';
import { tryVerify } from '#protocol/formats';
import { readImage } from '../appliance/build.ts';
import type { Deployment } from './deployment.ts';
import type { History } from './history.ts';

export interface Release {
  readonly file: string;
  readonly version: string;
  readonly platform: string;
  readonly measurement: string;
  /** Of the whole archive. An appliance's image has none. */
  readonly sha256: string;
}

/** @throws `configuration` if there is no such file; `release-refused` if it is damaged */
export async function readRelease({ at, release, runtime, file: named }: Deployment): Promise<Release> {
  const file = at(release);
  if (runtime === 'appliance') return { ...readImage(file), file, sha256: '' };
  if (!statSync(file, { throwIfNoEntry: false })?.isFile())
    fail('configuration', `${named}: release: there is no file ${file}: "npm run release" builds it`);
  const hash = createHash('sha256');
  const stream = createReadStream(file).on('data', (chunk) => hash.update(chunk));
  const { manifest: bytes, files } = await readArchive(stream);
  const manifest = parseManifest(bytes);
  checkEntries(files, manifest);
  const { version, platform } = manifest;
  return { file, version, platform, measurement: measure(bytes), sha256: hash.digest('hex') };
}

/** The public key that the first ceremony made. */
export const releaseKeyOf = (history: History): string => history.files('keys.vkey').at(-1)?.trim() ?? '';

/** @returns the signature from a ceremony, or from `holdfast release sign`; undefined if there is none */
export function noteOf(release: Release, history: History): string | undefined {
  const beside = `${release.file}.note`;
  const notes = [...history.files(NOTE_FILE), ...(existsSync(beside) ? [readText(beside)] : [])];
  const own = notes.filter((one) => one.startsWith(noteText(release, release.measurement)));
  // Hosts in TPM custody may have sealed another key.
  const sealed = history.policy?.releaseKey;
  const bySealed = sealed && own.find((one) => tryVerify(() => openNote(one, [parseReleaseKey(sealed)])));
  if (bySealed) return bySealed;
  const [note] = own;
  // A key that the policy has replaced since may have signed the running image. The hosts check the next one.
  if (note !== undefined && history.records.policy === undefined)
    openNote(note, [parseReleaseKey(releaseKeyOf(history))]);
  return note;
}
