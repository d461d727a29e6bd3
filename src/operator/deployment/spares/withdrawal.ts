/** Provides the checks and the ceremony parameters of `holdfast deploy spare --replace`. */
import { fail } from '#protocol/base';
import { fleetById } from '#protocol/fleet';
import { WITHDRAWALS_MAX } from '#protocol/statements';
import { requireVoters } from '../../clients/withdrawal.ts';
import { counterRoom } from '../ceremonies/first-ceremony.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import {
  activeToken,
  attendedByHolders,
  type Context,
  newSpare,
  siteNamed,
} from '../ceremonies/later-ceremonies.ts';
import { readAuthority } from '../layout.ts';

/**
 * Checks that `name` is the site's spare, and that the site has not reached its limit of withdrawals.
 * @throws `not-allowed`
 */
export function requireWithdrawable(ceremonies: CeremonyHistory, node: string, name: string): void {
  const { spare } = ceremonies.tokensOf(node);
  if (spare === undefined) fail('not-allowed', `${node} has no spare: leave out --replace`);
  if (spare !== name) fail('not-allowed', `the spare of ${node} is ${spare}, and not ${name}`);
  if (ceremonies.withdrawnOf(node).length >= WITHDRAWALS_MAX)
    fail('not-allowed', `${node} has withdrawn its ${WITHDRAWALS_MAX} spares: move to a new fleet`);
}

/**
 * Builds the ceremony parameter `withdrawal`, after checking that enough nodes can vote on it.
 * @throws as `requireVoters`
 */
export async function withdrawalOf({ deployment, ceremonies }: Context, node: string): Promise<object> {
  const { caFile } = deployment.tls;
  const authority = caFile && readAuthority(deployment.at(caFile), 'tls.caFile');
  const { fleet, node: site } =
    ceremonies.successionOf(node) ?? fail('alarm', `${node} has no spare to withdraw`);
  // Skip the check for an unfinished ceremony, which may have its votes already.
  if (ceremonies.unfinished === undefined)
    await requireVoters(
      { ...fleetById(ceremonies.entry, fleet.id, { allowSimulated: true }), authority },
      site,
    );
  return { withdrawn: ceremonies.tokensOf(node).spare, authority };
}

export async function replaceSpareParameters(context: Context, node: string): Promise<object> {
  const { deployment, ceremonies } = context;
  const certifier = activeToken(context, node);
  const spare = newSpare(context, siteNamed(context, node));
  return {
    ...attendedByHolders(context, [certifier.name, spare.name]),
    entry: ceremonies.entry.line,
    succession: ceremonies.tokensOf(node).succession,
    certifier,
    spare,
    ...counterRoom(deployment, ceremonies),
    withdrawal: await withdrawalOf(context, node),
  };
}
