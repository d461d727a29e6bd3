/** What all parts of one `holdfast deploy apply` share. */
import type { Overrides } from './changes.ts';
import type { FleetView } from './fleet-view.ts';
import type { SourceFolder } from './local-folder.ts';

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

export interface ApplyContext {
  readonly source: SourceFolder;
  readonly fleet: FleetView;
  readonly options: ApplyOptions;
}

/** Lists the nodes that are expected to serve: all but the absent ones, and those that `--without` names. */
export function expectedNodes({ source, options }: ApplyContext): string[] {
  return source.inventory.nodes
    .filter(({ name, isAbsent }) => !isAbsent && !options.without.includes(name))
    .map(({ name }) => name);
}

/** Returns the flags that are passed on to every installer. */
export function installerFlags({ discardEdits, allowOlder }: Overrides): string[] {
  const flags: string[] = [];
  if (discardEdits) flags.push('--discard-edits');
  if (allowOlder) flags.push('--allow-older');
  return flags;
}
