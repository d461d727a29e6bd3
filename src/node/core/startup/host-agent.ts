/** What a core in TPM custody needs from the agent of its appliance. src/appliance/core.ts provides it. */
import type { TokenCounters } from '#hsm/token';
import { fail } from '#protocol/base';
import type { TakeoverPort } from '../tasks/takeover.ts';

export interface HostAgent {
  /** Wraps the token's counters, so that the host's TPM limits how many votes they can forget. */
  guardCounters(counters: TokenCounters, tokenClass: 'device' | 'host'): Promise<GuardedCounters>;
  readonly takeover: TakeoverPort;
}

export interface GuardedCounters {
  readonly counters: TokenCounters;
  /** Present if the counters can be rolled back, and so begin in quarantine after a power cut. */
  readonly anchored?: {
    /** Whether the quarantine may end without a resynchronisation. */
    allowUnverified(): Promise<boolean>;
    /** Records a clean stop. No commit follows. */
    stop(): Promise<void>;
  };
}

/**
 * Refuses to start if an appliance's agent started this core (HOLDFAST_ANCHOR is set), but the core does not
 * use the agent. With unguarded counters, the operator could restore an old disk and guess again.
 * @throws `configuration`
 */
export function requireAgentIfNamed(env: NodeJS.ProcessEnv, agent: HostAgent | undefined): void {
  if (env['HOLDFAST_ANCHOR'] !== undefined && agent === undefined)
    fail(
      'configuration',
      'HOLDFAST_ANCHOR names an agent that this core cannot use: start it as "holdfast node core --config FILE"',
    );
}
