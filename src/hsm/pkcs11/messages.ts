/** The messages between the main thread and a token's worker threads: plain data that can be cloned. */

import { type Code, type Evidence, HoldfastError, type Id } from '#protocol/base';
import type { CopyBinding, Counters } from '#protocol/formats';
import type { Unlisted } from '../counters/census.ts';
import type { CounterState } from '../counters/counter-store.ts';
import type { CountersFolder } from '../counters/open.ts';
import type { Findings } from './probe.ts';
import type { KeySpec } from './roles.ts';
import type { OpenCall, ShareCall, ShareSuite } from './share.ts';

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
  | { readonly op: 'read'; readonly slot: Id }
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
  | Uint8Array
  | readonly Uint8Array[]
  | boolean
  | Counters
  | readonly Counters[]
  | Unlisted
  | bigint;

/** An error as data, because errors lose their class between threads. */
export interface Refusal {
  readonly code: Code;
  readonly message: string;
  readonly evidence: Evidence;
}

export type CallOutcome = { readonly value: Value } | { readonly refused: Refusal };

/**
 * What the thread is for. `compute`: `suite` says whether it probes the HSM, uses the suite that another
 * thread found, or only signs. `counters`: it opens the counter store (`resumes`: as in counters/owner.ts).
 */
export type ThreadRole =
  | {
      readonly role: 'compute';
      readonly suite: ShareSuite | 'probe' | 'none';
      readonly keys: readonly KeySpec[];
    }
  | { readonly role: 'counters'; readonly outside: CountersFolder | undefined; readonly resumes: boolean };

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

export interface Connected {
  readonly findings?: Omit<Findings, 'profile'> & { readonly profile: string };
  /** Public keys by label. */
  readonly publicKeys?: Readonly<Record<string, Uint8Array>>;
  readonly counters?: CounterState;
}

export type Command =
  | { readonly kind: 'connect'; readonly request: ConnectRequest }
  | { readonly kind: 'disconnect' }
  | { readonly kind: 'run'; readonly calls: readonly Call[] };

export type Reply =
  | { readonly kind: 'connected'; readonly connected: Connected }
  | { readonly kind: 'disconnected' }
  | {
      readonly kind: 'ran';
      readonly outcomes: readonly CallOutcome[];
      readonly counters: CounterState | undefined;
      readonly gone: boolean;
    }
  | { readonly kind: 'failed'; readonly refused: Refusal };

/** Answers no command: the background work of a thread failed, and it needs a new session. */
export interface Lost {
  readonly kind: 'lost';
  readonly refused: Refusal;
}

export function toRefusal(error: unknown): Refusal {
  if (error instanceof HoldfastError)
    return { code: error.code, message: error.message, evidence: error.evidence };
  return {
    code: 'alarm',
    message: error instanceof Error ? error.message : 'a thread of the token threw',
    evidence: {},
  };
}

export function fromRefusal({ code, message, evidence }: Refusal): HoldfastError {
  return new HoldfastError(code, message, evidence);
}
