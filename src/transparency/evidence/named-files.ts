/**
 * Compares the files of an evidence folder with the digests in the entry, because somebody could exchange a
 * file.
 */
import type { Id } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { namedTokensOf } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { type Finding, finding } from '../audit/report.ts';
import type { Files } from './derived.ts';
import { mismatchFinding } from './resaved.ts';

export interface NamedFile {
  /** The subject of the file, according to the entry. */
  readonly about: string;
  readonly digest: Id;
  readonly url: string;
}

/** The files that the entry names: evidence about fleets, and attestations of sealing keys. */
export function filesNamedBy({ fleets }: Pick<FleetEntry, 'fleets'>): readonly NamedFile[] {
  return fleets.flatMap((fleet) => [
    ...fleet.evidence,
    ...namedTokensOf(fleet).flatMap(({ name, attestation }) =>
      attestation === undefined
        ? []
        : [
            {
              about: `attestation of the sealing key of ${name}`,
              digest: attestation.digest,
              url: attestation.url,
            },
          ],
    ),
  ]);
}

/** Returns the file's name in a folder. It has no characters with a special meaning in a shell or a path. */
export function nameOf({ url }: Pick<NamedFile, 'url'>): string {
  const last = new URL(url).pathname.split('/').filter(Boolean).at(-1) ?? 'file';
  return (
    last
      .replace(/[^A-Za-z0-9._-]/g, '_')
      .replace(/^[._-]+/, '')
      .slice(0, 100) || 'file'
  );
}

/** @param files the files in the folder, by name */
export function auditFiles(entry: FleetEntry, files: Files): readonly Finding[] {
  const found = new Set([...files.values()].map(hash));
  return filesNamedBy(entry).map((file) => {
    const name = `evidence ${nameOf(file)}`;
    const evidence = { about: file.about, digest: file.digest };
    if (found.has(file.digest))
      return finding(name, 'good', `Is the file that the entry names (${file.about}).`, evidence);
    const other = files.get(nameOf(file));
    if (other !== undefined) {
      const mismatch = mismatchFinding(name, other, file.digest, 'the entry');
      return { ...mismatch, evidence: { ...evidence, got: hash(other) } };
    }
    return finding(name, 'unknown', 'Is not in this folder.', { ...evidence, url: file.url });
  });
}
