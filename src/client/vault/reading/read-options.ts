/** Defines the options of `AccountManager.read`. */
import type { Id } from '#protocol/base';
import type { Key } from '../account.ts';
import type { CallOptions } from '../results.ts';
import type { Overview } from './overview.ts';
import type { AccountReading } from './reading.ts';

/** Options of `AccountManager.read`. */
export interface ReadOptions extends CallOptions {
  /** The result of the previous `read`. Its details are reused if the account is unchanged. */
  readonly previous?: AccountReading | undefined;
  /** Reads each recovery method, even if the account is unchanged. */
  readonly isThorough?: boolean | undefined;
  /**
   * The keys that this device may back up with. They let the call detect a method that claims to belong to one of
   * them but cannot recover it.
   */
  readonly keys?: readonly Key[] | undefined;
  /** The digests of announcements that this device has made, besides those of its reset. */
  readonly ownChanges?: readonly Id[] | undefined;
  /** The handle of a reset that another device requested, and that this device should finish. */
  readonly resetHandle?: string | undefined;
  /** The owner key that this device uses, in hex. It counts as current if the nodes have lost every record that names one. */
  readonly knownOwner?: string | undefined;
  /** @internal Polls the nodes first, and returns `previous` if none has changed. Set it only if no change follows. */
  readonly mayPoll?: boolean | undefined;
  /** @internal Called with an overview built from the same responses, whenever all recovery methods are read. */
  readonly onOverview?: ((overview: Overview) => void) | undefined;
}
