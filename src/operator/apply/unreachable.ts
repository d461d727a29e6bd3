/** Lets `holdfast deploy apply` go on without the machines that ssh does not reach, as `--without` would. */
import { fail } from '#protocol/base';
import { PUBLISHER } from '../deployment/layout.ts';
import type { ApplyContext } from './context.ts';
import type { SshTarget } from './select-targets.ts';

export interface Unreachable {
  readonly target: SshTarget;
  /** In ssh's own words. */
  readonly reason: string;
}

/**
 * Returns the context in which the other machines are installed. A node counts as down only if it does not serve
 * either. Otherwise another admin may be about to restart it, and so it must be waited for.
 * @throws `unreachable` if the run is to publish, and lacks the publisher
 */
export async function withoutUnreachable(
  context: ApplyContext,
  unreachable: readonly Unreachable[],
): Promise<ApplyContext> {
  const { fleet, options } = context;
  const publisher = unreachable.find(({ target }) => target.kind === PUBLISHER);
  if (publisher && options.publish)
    fail('unreachable', `nothing is installed, because --publish needs the publisher: ${publisher.reason}`);

  const nodes = unreachable.filter(({ target }) => target.kind === 'node').map(({ target }) => target.name);
  if (nodes.length === 0) return context;
  const readiness = await fleet.readiness();
  const down = nodes.filter((name) => !readiness.get(name));
  return { ...context, options: { ...options, without: [...options.without, ...down] } };
}

export function describeUnreachable({ target, reason }: Unreachable): string {
  const skipped = `${target.name} is skipped, because it cannot be reached: ${reason}`;
  if (target.kind !== 'node') return skipped;
  return `${skipped}\n  If its host and its token are lost, let the spare take over: holdfast deploy replace ${target.name} --dead`;
}
