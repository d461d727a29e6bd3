/** The messages between the pool and a token's worker threads: plain data that can be cloned. */

import type { ErrorData } from '#platform/system';
import type { Id } from '#protocol/base';
import type { CopyBinding } from '#protocol/registration';
import type { Counters } from '#protocol/votes';
import type { Unlisted } from '../../counters/census.ts';
import type { CounterState } from '../../counters/counter-store.ts';
import type { CountersFolder } from '../../counters/open-counters.ts';
import type { Claim } from '../../counters/owner.ts';
import type { Findings } from '../capabilities/probe.ts';
import type { KeySpec } from '../keys/roles.ts';
import type { Opener } from '../shares/client-share.ts';
import type { OpenCall, ShareCall } from '../shares/share.ts';

/** Calls for any compute thread. */
export type ComputeCall =
  | { readonly op: 'sign'; readonly spec: KeySpec; readonly bytes: Uint8Array }
  | { readonly op: 'open'; readonly share: OpenCall }
  | { readonly op: 'evaluate'; readonly share: ShareCall; readonly element: Uint8Array }
  | { readonly op: 'copy'; readonly share: OpenCall; readonly next: CopyBinding }
  | { readonly op: 'keep'; readonly name: string; readonly value: Uint8Array }
  | { readonly op: 'kept'; readonly name: string };

/** Calls for the thread that writes the counters. */
export type CounterCall =
  | { readonly op: 'read'; readonly slot: Id; readonly mac?: Uint8Array | undefined }
  | { readonly op: 'commit'; readonly slot: Id; readonly counters: Counters }
  | { readonly op: 'quarantine' }
  | { readonly op: 'endQuarantine' }
  | { readonly op: 'beginCensus'; readonly census: Id }
  | { readonly op: 'list'; readonly census: Id; readonly slots: readonly Id[] }
  | { readonly op: 'unlisted'; readonly census: Id }
  | { readonly op: 'vouch' }
  | { readonly op: 'readmit'; readonly entry: number; readonly lifts: boolean }
  | { readonly op: 'restart'; readonly above: bigint };

export type Call = ComputeCall | CounterCall;
export type Value =
  Uint8Array | readonly Uint8Array[] | boolean | Counters | readonly Counters[] | Unlisted | bigint;

export type CallOutcome = { readonly value: Value } | { readonly refused: ErrorData };

/** The role of a worker thread. A compute thread with `probes` false only signs. */
export type ThreadRole =
  | {
      readonly role: 'compute';
      readonly probes: boolean;
      readonly keys: readonly KeySpec[];
      readonly sessions: number;
    }
  | { readonly role: 'counters'; readonly outside: CountersFolder | undefined; readonly claim: Claim };

export interface ConnectRequest {
  readonly module: string;
  readonly label: string;
  readonly serial: string | undefined;
  readonly pin: string;
  readonly initString: string | undefined;
  readonly profile: string | undefined;
  readonly part: ThreadRole;
  /** Whether to finalize the module first. */
  readonly reload: boolean;
}

/** A session that the first compute thread has opened for another one. */
export interface IdleSession extends Pick<ConnectRequest, 'module' | 'initString'> {
  readonly handle: Uint8Array;
  /** Undefined in a token that only signs. */
  readonly shares: Pick<Opener, 'suite' | 'point'> | undefined;
  /** The handles of the keys, by label. */
  readonly keys: ReadonlyMap<string, Uint8Array>;
}

export interface Connected {
  readonly sessions?: readonly IdleSession[];
  readonly findings?: Omit<Findings, 'profile'> & { readonly profile: string };
  /** Public keys by label. */
  readonly publicKeys?: Readonly<Record<string, Uint8Array>>;
  readonly counters?: CounterState;
}

export interface Ran {
  readonly outcomes: readonly CallOutcome[];
  readonly counters: CounterState | undefined;
  /** Whether the session must be replaced. */
  readonly gone: boolean;
}
