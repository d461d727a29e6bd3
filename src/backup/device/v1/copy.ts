/** Copies a key out of a fleet of release 0.1, under what the person typed. `Vault.move` needs an owner key there. */
import type { Deposited, RecoveryMethodId } from '#client';
import { clientOf, DEFAULT_KDF, failWithCause } from '#client/internal';
import { assert, equalBytes, fail } from '#protocol/base';
import type { Session } from '../account/session.ts';
import { type Unlock, type Unlocked, unlock } from '../account/unlock.ts';
import { methodName } from '../format.ts';
import { leaveV1Fleet } from './fleet.ts';

/** Lets this device use the new fleet, and deletes in the old one what was moved. */
export async function finishMove(
  source: Session,
  target: Session,
  moved: readonly RecoveryMethodId[],
): Promise<void> {
  if (moved.length === 0) return;
  // From here on this device's backups name the new fleet. After a crash before this line they name the old
  // one, which still holds the key.
  await leaveV1Fleet(source.home);
  const client = clientOf(await source.account.vault());
  const { fleet } = await target.account.vault();
  // The recovery method that the person typed is deleted last. After a crash the next move asks for it again, and
  // deletes the rest too.
  for (const method of moved.toReversed()) {
    source.log(`deleting the backup key under your ${methodName(method)} in the old fleet`);
    requireDone(await client.remove(method, { movedTo: fleet.fleet.id }));
  }
}

/** Copies the key to the new fleet, and checks that both hold the same one. */
export async function copyTo(
  source: Session,
  target: Session,
  how: Unlock,
  { key, input }: Unlocked,
): Promise<void> {
  const { method } = how;
  const vault = await target.account.vault();
  if ((await vault.account.registration(method)) === undefined) {
    target.log(`depositing the backup key with the new fleet under the same ${methodName(method)}`);
    const original = await (await source.account.vault()).account.registration(method);
    const kdf = method.kind === 'passcode' ? DEFAULT_KDF : ({ kind: 'none' } as const);
    assert(input && original, 'a recovery method that was typed has an input and a registration');
    // An interrupted move may have deposited the key already. The next step checks that it is the same.
    requireDone(await clientOf(vault).deposit(method, key, input, { policy: original.core.policy, kdf }));
  }
  if (!equalBytes((await unlock(target, how)).key.reveal(), key.reveal()))
    fail(
      'not-allowed',
      `the new fleet holds another backup key under your ${methodName(method)}: nothing was moved, and nothing was deleted`,
    );
}

function requireDone(outcome: Deposited): void {
  if (outcome.kind === 'deposited') return;
  if (outcome.kind === 'superseded') fail('stale-generation', 'another device deposited a key meanwhile');
  if (outcome.kind === 'waiting')
    fail('cooling-off', 'the account has another key there, so the change is announced and waits', {
      secondsLeft: outcome.secondsLeft,
    });
  failWithCause(
    outcome,
    'too few nodes accepted the change; it is saved on this device, and the next command continues it',
  );
}
