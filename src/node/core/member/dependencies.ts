/** The dependencies of a member. assemble.ts passes the real ones, and the simulation its own. */
import type { Token, TokenCounters } from '#hsm/token';
import type { fastVerify } from '#platform/openssl';
import type { Clock, Id } from '#protocol/base';
import type { Fleet, Restored } from '#protocol/fleet';
import type { Moment, TenantRules } from '#protocol/member';
import type { Spare } from '#protocol/spares';
import type { Verify } from '#protocol/statements';
import type { Readmission } from '../counters/readmission.ts';
import type { SlotIndex } from '../counters/slot-index.ts';
import type { LogEvent } from '../log.ts';
import type { Store } from '../store/store.ts';
import type { Timer } from '../timers.ts';
import type { Machines } from './machines.ts';

export interface MemberDependencies {
  readonly fleet: Fleet;
  /** Returns the other fleets in the active fleet entry (`Member.elsewhere`). By default there are none. */
  readonly elsewhere?: () => readonly Fleet[];
  readonly self: Id;
  /** The succession chain of this token, if it is a successor (`Member.chain`). */
  readonly chain?: Uint8Array | undefined;
  /** Returns the spare that this very token certified, if it has one by now. Shares are copied to no other. */
  readonly spare?: () => Spare | undefined;
  /** Returns the restore in the active fleet entry, if any. */
  readonly restored?: () => Restored | undefined;
  /** Returns the readmission in the active fleet entry, if any. */
  readonly readmission?: () => Readmission | undefined;
  /** Whether the active fleet entry states a node as absent. By default none is. */
  readonly isAbsent?: (node: Id) => boolean;
  readonly token: Pick<Token, 'sign' | 'tag' | 'open' | 'evaluate'> &
    Partial<Pick<Token, 'copy' | 'waitMs' | 'sealingKey'>> & { readonly counters: TokenCounters };
  /** How many calls the token serves at once. By default one. */
  readonly tokenSessions?: number;
  readonly store: Store;
  /**
   * The ids of the token's slots. Without the index, only a request can reveal which slot's record was lost.
   */
  readonly slotIndex?: SlotIndex | undefined;
  readonly clock: Clock;
  /** Reads both clocks of the machine. By default the wall clock `clock` and the kernel's steady clock. */
  readonly moment?: () => Moment;
  readonly verify: Verify & Partial<Pick<ReturnType<typeof fastVerify>, 'ahead'>>;
  readonly logEvent: LogEvent;
  /**
   * How long to wait after the last guess before collecting votes to lock the passcode. That guess may have
   * been right, and its confirmation needs time to arrive: a slow phone spends seconds on Argon2id, and may
   * then have no network.
   */
  readonly lockDelayMs: number;
  /**
   * Returns a tenant's rules. Without a name, or for a tenant that is no longer configured, it returns the
   * longest times of all tenants.
   */
  readonly rulesOf: (tenant?: string) => TenantRules;
  /** Whether a tenant's service gets notices about accounts. By default none does. */
  readonly getsNotices?: (tenant: string) => boolean;
  /** A monotonic clock, in milliseconds. By default that of this process. */
  readonly monotonicMs?: () => number;
  /** By default the system's timers. */
  readonly timer?: Timer;
  /** By default the machines of the protocol. */
  readonly machines?: Machines;
  /** Whether a token in quarantine resynchronises (tasks/resync.ts). By default it stays there. */
  readonly resync?: boolean;
}
