/** Builds the parameters of the ceremony that replaces a node's TLS key (docs/operate/nodes.md). */
import { fail } from '#protocol/base';
import {
  activeToken,
  attendedByHolders,
  type Context,
  isInsideAppliance,
  siteNamed,
} from '../ceremonies/later-ceremonies.ts';
import { fileOption } from '../file/read.ts';
import { addressedEntry } from './addresses.ts';

/** @throws `not-allowed` if no ceremony can make a key in the node's token */
export function tlsKeyParameters(context: Context, name: string): object {
  const { deployment, ceremonies } = context;
  const { active, succession, replaced } = ceremonies.tokensOf(siteNamed(context, name).name);
  if (ceremonies.retirement !== undefined) fail('not-allowed', 'this fleet is retired');
  // In TPM custody, destroying any key stops the host for good. A SoftHSM is inside its appliance.
  const isOutOfReach = ceremonies.tpmCustodyOf(active) !== undefined || isInsideAppliance(context, active);
  if (isOutOfReach)
    fail(
      'not-allowed',
      `no ceremony can make a key in the token of ${name}. Its spare has another TLS key, so let that take over: holdfast deploy replace ${name} --dead${fileOption(deployment)}`,
    );
  return {
    ...attendedByHolders(context, [active]),
    entry: addressedEntry(context).line,
    nodes: [{ ...activeToken(context, name), succession, incarnation: replaced }],
  };
}
