/** Lists the evidence files that an entry names. Pure; fetch.ts fetches them. */
import type { Id } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { namedTokensOf } from '#protocol/spares';

export interface EvidenceFile {
  readonly url: string;
  readonly digest: Id;
  /** The file's subject, as the entry describes it. */
  readonly about: string;
  readonly attests: boolean;
}

/**
 * The digest of a fetched file, or the reason why there is none. Attestations keep their bytes, because the
 * witness reads them.
 */
export type Fetched = { readonly digest: Id; readonly bytes?: Uint8Array } | { readonly problem: string };

/**
 * Lists the files to fetch before an entry is admitted: all files of fleets that are not retired, and of retired
 * fleets only those that no earlier entry named. Files need not outlive their fleet, because otherwise a single web
 * server that shuts down would block all new entries.
 */
export function filesOf({ fleets }: FleetEntry, admitted: readonly FleetEntry[]): readonly EvidenceFile[] {
  const known = new Set(admitted.flatMap(allFiles).map(keyOf));
  return fleets.flatMap((fleet) =>
    allFiles({ fleets: [fleet] }).filter((file) => fleet.state !== 'retired' || !known.has(keyOf(file))),
  );
}

const keyOf = ({ url, digest }: EvidenceFile): string => `${digest} ${url}`;

function allFiles({ fleets }: Pick<FleetEntry, 'fleets'>): EvidenceFile[] {
  return fleets.flatMap((fleet) => [
    ...fleet.evidence.map(({ url, digest, about }) => ({ url, digest, about, attests: false })),
    ...namedTokensOf(fleet).flatMap(({ name, attestation }) =>
      attestation === undefined
        ? []
        : [
            {
              url: attestation.url,
              digest: attestation.digest,
              about: `attestation of ${name}`,
              attests: true,
            },
          ],
    ),
  ]);
}
