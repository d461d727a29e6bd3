/** Opens the counters of a token, whether they are in its pages or on disk. */
import type { CounterStore } from './counter-store.ts';
import { type OpenOptions, openPages, refuseMissingFolder } from './pages/open-pages.ts';
import type { Pkcs11Storage } from './token-objects.ts';
import { hasCounters, openDisk } from './tree/disk.ts';
import { inspectMerkleRoot, openTree } from './tree/open-tree.ts';

/** The folder of counters that are outside of the token. */
export interface CountersFolder {
  readonly folder: string;
  /** Whether the node may continue in quarantine with the remaining counters, if some are damaged or lost. */
  readonly heal: boolean;
  /**
   * True if the folder is the default, and was not configured. Then only a token that cannot hold pages uses
   * it.
   */
  readonly isDefault?: boolean;
}

/**
 * @param outside moves counters that are still in the token to this folder
 * @throws `configuration` if the counters are outside, and `outside` is not given; otherwise as `openPages`
 *   and `openTree`
 */
export function openCounters(
  storage: Pkcs11Storage,
  outside: CountersFolder | undefined,
  claim: OpenOptions,
): CounterStore {
  // Never heal when reopening counters that this process has already seen: apparent damage then means a
  // failing HSM.
  const options = { ...claim, heal: outside?.heal === true && !claim.knownSequence };
  if (outside === undefined || (outside.isDefault && storage.format.name === 'data')) {
    const merkleRoot = inspectMerkleRoot(storage);
    if (merkleRoot === undefined) return openPages(storage, options);
    if (outside === undefined || (merkleRoot.sequence > 0n && !hasCounters(outside.folder)))
      return refuseMissingFolder();
  }
  const disk = openDisk(outside.folder);
  try {
    return openTree(storage, disk, options);
  } catch (error) {
    disk.close();
    throw error;
  }
}
