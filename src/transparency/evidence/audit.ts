/**
 * Audits the files of one publication. It compares every file with the list from the time of publication. It
 * also recomputes the files that are derived from the bundle, which detects a file that was exchanged
 * together with the list. Only the list protects the other files (the page, VERIFY.txt, certificates), so
 * they are as trustworthy as the operator's signature under it (checksums-signature.ts).
 */

import { equalBytes, fromUtf8, type Id } from '#protocol/base';
import { hash, tryVerify } from '#protocol/statements';
import type { Trusted } from '#protocol/trust';
import { errorFinding } from '../audit/log-source.ts';
import { type Finding, finding } from '../audit/report.ts';
import { parseList } from './checksums.ts';
import { auditListNote } from './checksums-signature.ts';
import { derive, type Files } from './derived.ts';
import {
  ABOUT_FILE,
  type About,
  hasSimulatedTokens,
  LIST_FILE,
  LIST_NOTE_FILE,
  parseAbout,
} from './publication.ts';
import { isLeftover } from './resaved.ts';

export type VerifiedKeys = Pick<Trusted, 'bundle' | 'entry' | 'roots'>;

/** Tells published evidence from a folder that somebody put together by hand, which needs no checksum list. */
export const isPublication = (files: Files): boolean =>
  [LIST_FILE, LIST_NOTE_FILE, ABOUT_FILE].some((path) => files.has(path));

/**
 * Audits published evidence. It compares every file with the list, and the files that follow from the bundle
 * with the bundle.
 * @param files from `readPublication`
 * @param verified a bundle whose keys are certain; without it, only the list is checked
 * @returns findings that name the file
 * @throws nothing: a missing, changed or invalid file gives a finding
 * @example
 * const read = await readPublication(source);
 * const findings = read && auditPublication(read.files, auditBundle(read.bundle, options).trusted);
 */
export function auditPublication(files: Files, verified: VerifiedKeys | undefined): readonly Finding[] {
  const list = files.get(LIST_FILE);
  if (list === undefined) {
    const message = 'Is missing, so the other files of this publication cannot be checked.';
    return [finding(`file ${LIST_FILE}`, 'unknown', message)];
  }
  const wrong = [
    ...orErrorFinding(`file ${LIST_FILE}`, () => compareWithList(parseList(fromUtf8(list)), files)),
    ...(verified === undefined
      ? []
      : [
          ...compareDerived(verified, files),
          ...orErrorFinding(`file ${ABOUT_FILE}`, () => checkAbout(verified, files)),
        ]),
  ];
  const signed =
    verified === undefined ? [] : [auditListNote(files, aboutIn(files), verified.roots.operator)];
  if (wrong.length > 0)
    return [
      ...wrong.filter(({ name }, i) => wrong.findIndex((other) => other.name === name) === i),
      ...signed,
    ];
  const digest = hash(list);
  const message = `All ${namesToList(files).length} files are as listed. The feed told the digest of the list: ${digest}`;
  return [finding('files', 'good', message, { list: digest }), ...signed];
}

/** Returns the files that the checksum list must name: all except the list itself and its signature. */
const namesToList = (files: Files): string[] =>
  [...files.keys()].filter((path) => path !== LIST_FILE && path !== LIST_NOTE_FILE);

/** Parses publication.json. Returns undefined if it is invalid, which another finding reports. */
function aboutIn(files: Files): About | undefined {
  return tryVerify(() => parseAbout(files.get(ABOUT_FILE) ?? new Uint8Array()));
}

function orErrorFinding(name: string, check: () => readonly Finding[]): readonly Finding[] {
  try {
    return check();
  } catch (error) {
    return [errorFinding(name, error)];
  }
}

function compareWithList(list: ReadonlyMap<string, Id>, files: Files): readonly Finding[] {
  const listed = [...list].flatMap(([path, digest]): readonly Finding[] => {
    const bytes = files.get(path);
    if (bytes === undefined)
      return [finding(`file ${path}`, 'unknown', 'Is listed, but missing.', { expected: digest })];
    const got = hash(bytes);
    return got === digest
      ? []
      : [
          finding(`file ${path}`, 'bad', 'Is not the file that was listed: it, or the list, was changed.', {
            expected: digest,
            got,
          }),
        ];
  });
  const added = namesToList(files).filter((path) => !list.has(path));
  return [
    ...listed,
    ...added.map((path) =>
      finding(`file ${path}`, isLeftover(path) ? 'unknown' : 'bad', 'Is here, but not listed: it was added.'),
    ),
  ];
}

const missing = (path: string): Finding => finding(`file ${path}`, 'unknown', 'Is missing.');

/** Recomputes the files that are derived from the bundle, and compares them with the published ones. */
function compareDerived({ bundle, roots }: VerifiedKeys, files: Files): readonly Finding[] {
  return [...derive(bundle, roots).files].flatMap(([path, expected]): readonly Finding[] => {
    const bytes = files.get(path);
    if (bytes === undefined) return [missing(path)];
    if (equalBytes(bytes, expected)) return [];
    return [
      finding(`file ${path}`, 'bad', 'Does not match the bundle: it was changed.', {
        expected: hash(expected),
      }),
    ];
  });
}

function checkAbout({ bundle, entry }: VerifiedKeys, files: Files): readonly Finding[] {
  const bytes = files.get(ABOUT_FILE);
  if (bytes === undefined) return [missing(ABOUT_FILE)];
  if (isAbout(parseAbout(bytes), { bundle, entry })) return [];
  return [finding(`file ${ABOUT_FILE}`, 'bad', 'Is about another bundle or entry than the one here.')];
}

function isAbout(about: About, { bundle, entry }: Pick<VerifiedKeys, 'bundle' | 'entry'>): boolean {
  return (
    about.bundle === bundle.digest &&
    about.entry === entry.digest &&
    about.sequence === entry.sequence &&
    about.namespace === entry.namespace &&
    // Detects simulated tokens that are not declared.
    about.development === hasSimulatedTokens(entry)
  );
}
