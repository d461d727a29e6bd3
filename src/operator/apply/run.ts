/** What the steps of one `holdfast deploy apply` share. */
import type { Changes, Found, Overrides } from './changes.ts';
import type { FleetView } from './fleet-view.ts';
import type { Host, NodeState } from './host.ts';
import type { Source } from './local-folder.ts';

export interface ApplyOptions extends Overrides {
  readonly dryRun?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly publish?: boolean | undefined;
  readonly force?: boolean | undefined;
  /** The nodes that are down, and are neither installed nor waited for. */
  readonly without: readonly string[];
  /** How many seconds to wait until a node may be installed, and until it is ready again. */
  readonly wait: number;
}

export interface Run {
  readonly source: Source;
  readonly fleet: FleetView;
  readonly options: ApplyOptions;
}

/** One machine in the plan. */
export interface Step {
  readonly host: Host;
  readonly found: Found;
  readonly changes: Changes;
  /** The state of its node when the plan was made. Undefined if it has none yet. */
  readonly state: NodeState | undefined;
  readonly mayVote: boolean;
}

/** Whether the machine's installer must run. For a node that is not ready, it starts what is stopped. */
export const hasWork = ({ changes, state }: Step): boolean =>
  changes.needsInstaller || (state ?? 'ready') !== 'ready';

export const installerOptions = ({ options }: Run): string[] => [
  ...(options.discardEdits ? ['--discard-edits'] : []),
  ...(options.allowOlder ? ['--allow-older'] : []),
];
