/** Finds out which parts of an account a move would copy, before the user is asked for the key. */
import { equalBytes } from '#protocol/base';
import { PASSCODE, SECRETS } from '#protocol/registration';
import type { Account } from '../account.ts';
import type { RecoveryMethod } from '../reading/overview.ts';
import { methodIdOf } from '../reading/reading.ts';

/** The result of `AccountManager.planMove`. */
export interface MovePlan {
  /**
   * The recovery methods and secrets in retiring fleets. `isOwn` is false for one that belongs to another key
   * than the passcode.
   */
  readonly unmoved: readonly (RecoveryMethod & { readonly isOwn: boolean })[];
  /** The recovery methods that give the key for `Vault.move`. Empty if nothing of that key is left to move. */
  readonly unlockWith: readonly RecoveryMethod[];
}

export async function planMove(account: Account): Promise<MovePlan> {
  const home = await account.home();
  home.client.requireRegistering();
  const here = await requireMethods(home);
  const left: RecoveryMethod[] = [];
  for (const at of home.elsewhere('retiring')) left.push(...(await requireMethods(at)));
  const all = [...left, ...here];
  // The passcode decides which key moves. Look in all fleets, because an interrupted move may have moved it
  // already.
  const decisive = all.find(({ method }) => method === PASSCODE) ?? left[0];
  const isOwn = ({ registration }: RecoveryMethod): boolean =>
    decisive !== undefined && equalBytes(registration.core.ownerKey, decisive.registration.core.ownerKey);
  return {
    unmoved: left.map((method) => ({ ...method, isOwn: isOwn(method) })),
    unlockWith: left.some(isOwn) ? all.filter((active) => isOwn(active) && active.method !== SECRETS) : [],
  };
}

/**
 * Lists a fleet's recovery methods. It throws if the fleet is unreachable or has lost a record, so that such
 * a fleet is not mistaken for an empty one.
 */
async function requireMethods({ client, fleet }: Account): Promise<readonly RecoveryMethod[]> {
  return (await client.activeMethods()).map((method) => ({
    ...method,
    id: methodIdOf(method.registration),
    fleet: fleet.id,
  }));
}
