/** `holdfast deploy replace`: chooses the ceremony in which a site's spare takes over. */
import { say } from '#platform/output';
import { TAKE_OVER } from '../../ceremony/plans/take-over.ts';
import {
  type Context,
  replaceParameters,
  siteNamed,
  takeOverParameters,
} from '../../deployment/ceremonies/later-ceremonies.ts';
import { hasGate } from '../../deployment/custody/spares.ts';
import { requireReplaceable } from '../../deployment/spares/replacement-guard.ts';
import { type HoldOptions, hold, type LoadOptions, load, requireCopiesOf } from './steps.ts';

export interface ReplaceOptions extends LoadOptions, HoldOptions {
  readonly dead?: true;
  readonly again?: true;
  readonly metrics?: string;
  /** False if `--no-spare` was passed. */
  readonly spare?: boolean;
}

export async function replaceToken(node: string, options: ReplaceOptions): Promise<void> {
  const loaded = await load(options);
  if (!options.again && !options.script) await requireReplaceable(loaded, node, options);
  if (options.copies && !options.script && !loaded.ceremonies.unfinished)
    await requireCopiesOf(node, options.copies);
  if (options.dead)
    say(
      `Shares of ${node} that "holdfast operator shares" counts as without a copy are lost with its token.`,
    );
  if (options.dead && leavesOutSpare(loaded, node, options))
    return hold(loaded, TAKE_OVER, takeOverParameters(loaded, [node]), options);
  return hold(loaded, 'replace-node', replaceParameters(loaded, node, options.dead === true), options);
}

function leavesOutSpare(loaded: Context, node: string, { spare }: ReplaceOptions): boolean {
  const { ceremonies } = loaded;
  if (hasGate(ceremonies, ceremonies.tokensOf(node).spare)) return true;
  return spare === false || siteNamed(loaded, node).spare === undefined;
}
