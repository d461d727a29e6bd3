/**
 * Everything that an operator's command works with: keys, state, the witness and the nodes. open-context.ts builds
 * it from the configuration. Tests substitute the witness and the nodes, and can stop a command at any step.
 */
import type { Clock } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import type { NoteSignature, SignBytes, Vkey } from '#protocol/notes';
import type { Verify } from '#protocol/statements';
import type { Root } from '#protocol/trust';
import type { NodesPort } from '../clients/nodes.ts';
import type { WitnessPort } from '../clients/witness.ts';
import type { PlannedFleet } from './draft.ts';
import type { OperatorState } from './state.ts';

export interface Roots {
  /** The text of the first root, which is the oldest that clients may have pinned. */
  readonly first: string;
  /** All later roots. Bundles carry them. */
  readonly chain: readonly string[];
  readonly latest: Root;
  /** The log's key in each root, the newest last. A log keeps its name when its key is replaced. */
  readonly logs: readonly Vkey[];
}

export interface OperatorContext {
  readonly roots: Roots;
  readonly state: OperatorState;
  readonly witness: WitnessPort;
  readonly nodes: NodesPort;
  /** The fleets in the configuration, read from the ceremonies' transcripts. */
  readonly fleets: readonly PlannedFleet[];
  readonly validDays: number;
  /** Whether another machine publishes with the same keys. */
  readonly sharedLog?: boolean;
  /**
   * Whether the last entry is delivered only so that a restore can follow it. It then needs no majority of
   * cosigners.
   */
  readonly isRepairing?: boolean;
  /** Whether releases stay permitted while a node may run them (running-releases.ts). */
  readonly keepRunningReleases?: boolean;
  readonly minCosigners: number;
  /** How long to wait for cosignatures. */
  readonly cosignaturesLimitMs: number;
  /** Signs the entry with as many entry-signing keys as the roots require. Returns the signature lines. */
  readonly release: (entry: FleetEntry) => Promise<readonly NoteSignature[]>;
  /** Whether `release` needs no people, because this machine has the PINs. */
  readonly isReleaseUnattended: boolean;
  /** Signs with the operator's cosigning key. */
  readonly cosign: SignBytes;
  readonly verify: Verify;
  readonly clock: Clock;
  readonly sleep: (ms: number) => Promise<void>;
  readonly report: (progress: Progress) => void;
}

/** A progress message of a command, for its user. */
export interface Progress {
  readonly step:
    | 'look'
    | 'draft'
    | 'release'
    | 'nodes'
    | 'submit'
    | 'countersign'
    | 'cosignatures'
    | 'bundle'
    | 'deliver';
  readonly message: string;
}
