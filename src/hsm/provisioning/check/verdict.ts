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

/** An account with a recovery code has two slots: one for each way to open it. */
const SLOTS_PER_ACCOUNT = 2;

/** Measured for a full tree with its journal (docs/understand/performance.md). */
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
  if (capacity === undefined || capacity.pages === 0)
    return { suitable: true, words: `A node can run with profile ${name}.${warning}` };
  const { pages, pageBytes, slots } = capacity;
  const accounts = Math.floor(slots / SLOTS_PER_ACCOUNT);
  const limit = `${accounts.toLocaleString('en')} accounts, if its counters get ${pages} pages of ${pageBytes} bytes`;
  return {
    suitable: true,
    accounts,
    words: `A node can run with profile ${name}, for up to ${limit}. If they are outside (countersDir), a million accounts take ${MILLION_MIB} MiB of the disk, and the HSM sets no limit.${warning}`,
  };
}
