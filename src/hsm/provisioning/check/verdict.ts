/** Says in one sentence whether a node can run with an HSM, and for how many accounts. */
import type { Profile } from '../../pkcs11/profiles.ts';
import { type Check, COPIES_CHECK } from './result.ts';
import type { Capacity } from './storage.ts';

export interface Verdict {
  readonly suitable: boolean;
  readonly words: string;
  /** Absent if it was not measured. */
  readonly accounts?: number;
}

/**
 * Disk space for a million accounts, measured for a full tree with its journal
 * (docs/understand/performance.md).
 */
const MILLION_MIB = 200;

export function verdictOf(checks: readonly Check[], { name, tried }: Profile, capacity?: Capacity): Verdict {
  const missing = checks.filter(({ needed, works }) => needed && works === false);
  if (missing.length > 0)
    return {
      suitable: false,
      words: `A node cannot run with this HSM, because of: ${missing.map(({ what }) => what).join(', ')}.`,
    };
  const lacksCopies = checks.some(({ what, works }) => what === COPIES_CHECK && works === false);
  const warning =
    (lacksCopies ? ' But it can neither have a spare nor be one: if it dies, its shares are gone.' : '') +
    (tried ? '' : ' Nobody has reported this HSM yet.');
  if (capacity?.pages === 0)
    return {
      suitable: true,
      words: `A node can run with profile ${name}. The token is too small for the counters, so it keeps only the root of their tree, and the node's disk has the rest.${warning}`,
    };
  if (capacity === undefined)
    return { suitable: true, words: `A node can run with profile ${name}.${warning}` };
  const { pages, pageBytes, accounts } = capacity;
  const limit = `${accounts.toLocaleString('en')} accounts, if its counters get ${pages} pages of ${pageBytes} bytes`;
  return {
    suitable: true,
    accounts,
    words: `A node can run with profile ${name}, for up to ${limit}. If they are outside (countersDir), a million accounts take ${MILLION_MIB} MiB of the disk, and the HSM sets no limit.${warning}`,
  };
}
