/** Describes an agent's status, and the next steps, for `appliance status` and `doctor`. */
import { createPublicKey } from 'node:crypto';
import type { AgentStatus, Cause } from '#appliance/operator-client';
import { keyObjectOf } from '../signer.ts';

/** Whose PIN a host's TPM keeps: the active token's, the spare's, or none, because custodians have it (`cards`). */
export type HostRole = 'token' | 'spare' | 'cards';

const REPLACE = 'If that cannot be done, let the spare take over: "holdfast deploy replace NODE --dead".';
const SPARE_LOST =
  'If that cannot be done, the site has lost its spare: "holdfast deploy spare SITE --replace SPARE" makes another.';
/** The causes of failure that may be temporary, and so are no reason to abandon a host. */
const PASSING: readonly (string | undefined)[] = ['device-error', 'token-disk'] satisfies Cause[];
const REMEDIES: Readonly<Record<Cause, string>> = {
  'other-firmware':
    'Undo that change of the firmware, its cards or its boot order, and restart the host. Then make it by "holdfast appliance firmware".',
  'other-image': 'Boot the image that the host ran last.',
  'old-disk': 'The disk is older than the TPM: bring back the newest one.',
  damaged: 'Put the disk back into its own machine, or try a recent copy of the disk.',
  'device-error':
    'Keep the disk as it is: the host tries again every 15 minutes. If the error stays, switch it off and on, and check its disk and TPM.',
  'token-disk':
    'If a restart does not help, run "holdfast appliance restart NODE --repair token --key KEY". That costs a counter reset.',
};
/** The advice if the cause has no remedy of its own. */
const ANY_CAUSE = 'Bring back the newest disk and the old firmware.';
const READMIT = '"holdfast appliance readmit --key KEY" asks the witness for one more start.';

export interface HostTrouble {
  readonly level: 'warning' | 'error';
  readonly message: string;
  readonly next: string;
  readonly isTokenLost?: true;
}

export function troublesOf(
  { state, problem, allowances = [], custody }: AgentStatus,
  role: HostRole,
): HostTrouble[] {
  const why = problem ? `: ${problem.message}` : '';
  if (state === 'lost') {
    const remedy = Object.entries(REMEDIES).find(([cause]) => cause === problem?.cause)?.[1] ?? ANY_CAUSE;
    const lastResort = role === 'spare' ? SPARE_LOST : REPLACE;
    const next = PASSING.includes(problem?.cause) ? remedy : `${remedy} ${lastResort}`;
    return [{ level: 'error', message: `its token does not open${why}`, next, isTokenLost: true }];
  }
  if (role !== 'cards' && custody === undefined)
    return [
      {
        level: 'error',
        message: 'it has no token',
        next: 'Bring back its own disk, and make no new token there.',
        isTokenLost: true,
      },
    ];
  if (problem?.cause === 'other-firmware') {
    const next =
      'If that change is wanted, run "holdfast deploy enrol NODE", and call the custodians. Otherwise undo it.';
    return [{ level: 'error', message: `its sealed PIN does not open${why}`, next }];
  }
  const updating: HostTrouble = {
    level: 'warning',
    message: 'a firmware update is unfinished',
    next: 'Update the firmware, and run "holdfast appliance firmware" again.',
  };
  return [...allowanceTroubles(allowances), ...(custody?.gate?.firmwares ? [updating] : [])];
}

/** For each allowance of starts, the event that uses it up. */
const NEEDED_AFTER: Readonly<Record<string, string>> = {
  'unclean starts': 'a power cut or crash',
  'unverified starts': 'a power cut at a majority of the sites',
  'counter resets': 'a loss of its counters or their anchor',
};

function allowanceTroubles(allowances: NonNullable<AgentStatus['allowances']>): HostTrouble[] {
  const hasExtraStart = allowances.some(({ what, left }) => what === 'extra starts' && left > 0);
  return allowances.flatMap(({ what, left, days, isAwaited }): HostTrouble[] => {
    const event = NEEDED_AFTER[what];
    const isReset = what === 'counter resets';
    if (event === undefined || left > (isReset ? 0 : 1)) return [];
    if (isAwaited && left === 0) {
      const next =
        hasExtraStart && !isReset ? READMIT : 'Keep it running until then, or let its spare take over.';
      return [
        {
          level: 'error',
          message: `it has no ${what} left after ${event}, and does not vote for ${days} days`,
          next,
        },
      ];
    }
    const message = `${what} left for the next ${days} days: ${left}. Without one, it does not vote after ${event}`;
    const next = isReset
      ? 'Check its disk.'
      : 'Give the sites separate power, and stop hosts only by their agents.';
    return [{ level: 'warning', message, next }];
  });
}

/** Whether the host's disk has an operator key other than the one in `line`. */
export function refusesOperator({ operatorKey }: AgentStatus, line: string): boolean {
  try {
    return operatorKey !== undefined && !createPublicKey(operatorKey).equals(keyObjectOf(line));
  } catch {
    return true;
  }
}
