/** Reads the release that a deployment file names, and finds its signature. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { readImage } from '#appliance/image';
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
import { tryVerify } from '#protocol/statements';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';

export interface Release {
  readonly file: string;
  readonly version: string;
  readonly platform: string;
  readonly measurement: string;
}

/**
 * Reads the deployment's release archive or appliance image.
 * @throws `configuration` if there is no such file; `release-refused` if it is damaged
 */
export async function readRelease({ at, release, runtime, file: named }: Deployment): Promise<Release> {
  const file = at(release);
  if (runtime === 'appliance') return { ...readImage(file), file };
  if (!statSync(file, { throwIfNoEntry: false })?.isFile())
    fail('configuration', `${named}: release: there is no file ${file}: "npm run release" builds it`);
  return readReleaseArchive(file);
}

/**
 * Reads a release archive, and checks it against its manifest.
 * @throws `release-refused` if it is damaged
 */
export async function readReleaseArchive(file: string): Promise<Release> {
  const { manifest: bytes, files } = await readArchive(createReadStream(file));
  const manifest = parseManifest(bytes);
  checkEntries(files, manifest);
  const { version, platform } = manifest;
  return { file, version, platform, measurement: measure(bytes) };
}

export const releaseKeyOf = (ceremonies: CeremonyHistory): string => ceremonies.releaseKeys[0] ?? '';

const isSignedBy = (note: string, key: string): boolean =>
  tryVerify(() => openNote(note, [parseReleaseKey(key)])) !== undefined;

/**
 * Returns the release's signed note, from a ceremony or from the file beside the release, or undefined if there is
 * none.
 */
export function noteOf(release: Release, ceremonies: CeremonyHistory): string | undefined {
  const beside = `${release.file}.note`;
  const notes = [...ceremonies.files(NOTE_FILE), ...(existsSync(beside) ? [readText(beside)] : [])];
  const own = notes.filter((note) => note.startsWith(noteText(release, release.measurement)));
  const [newest = '', ...replaced] = ceremonies.releaseKeys;
  // Collect the signatures of both the sealed and the newest release key: hosts in TPM custody trust the sealed key
  // while a new one waits in the log, and other hosts trust the new one.
  const trusted = [ceremonies.policy?.releaseKey ?? newest, newest];
  const byTrusted = trusted.flatMap((key) => own.find((text) => isSignedBy(text, key)) ?? []);
  const signatures = new Set(byTrusted.flatMap((text) => text.match(/^— .*\n/gm) ?? []));
  if (signatures.size > 0) return `${noteText(release, release.measurement)}\n${[...signatures].join('')}`;
  const note = own.find((text) => !replaced.some((key) => isSignedBy(text, key)));
  // Skip the verification after a policy change, because a replaced key may have signed the running image. The hosts
  // check the next image.
  if (note !== undefined && ceremonies.records.policy === undefined)
    openNote(note, [parseReleaseKey(newest)]);
  return note;
}
