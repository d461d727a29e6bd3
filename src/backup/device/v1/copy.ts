/** Copies a key out of a fleet of release 0.1, under what the person typed. `Vault.move` needs an owner key there. */
import { DEFAULT_KDF, type Deposited, failWithCause, type RecoveryMethodId, type Vault } from '#client';
import type { Prompt } from '#platform/prompts';
import { assert, fail } from '#protocol/base';
import { depositAt } from '../account/account.ts';
import { withBackupKey } from '../account/local-keys.ts';
import { type RecoveredKey, recoverKey } from '../account/recovery.ts';
import type { DeviceSession } from '../fleet/connect.ts';
import { methodName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { Move } from '../move/move.ts';
import type { Log } from '../ui.ts';

/** A recovery method that the new fleet has too. */
export interface CopiedMethod {
  readonly method: RecoveryMethodId;
  readonly found: RecoveredKey;
}

/** Lets this device use the new fleet, and deletes in the old one what was moved. */
export async function finishMove(
  home: DeviceHome,
  source: DeviceSession,
  target: DeviceSession,
  moved: readonly CopiedMethod[],
  log: Log,
): Promise<void> {
  const [first] = moved;
  if (first === undefined) return;
  // From here on this device's backups name the new fleet. After a crash before this line they name the old
  // one, which still holds the key.
  await home.save(
    await withBackupKey(source.profile, first.found.key, depositAt(target, first.found.recipient)),
  );
  // The recovery method that the person typed is deleted last. After a crash the next move asks for it again, and
  // deletes the rest too.
  for (const { method, found } of moved.toReversed()) {
    log(`deleting the backup key under your ${methodName(method)} in the old fleet`);
    const outcome = await source.vault.client.remove(method, {
      authority: found.authority,
      movedTo: target.fleet.fleet.id,
    });
    requireDone(outcome);
  }
}

/** Copies the key to the new fleet, and checks that both hold the same one. */
export async function copyTo(
  target: Vault,
  method: RecoveryMethodId,
  found: RecoveredKey,
  ask: Prompt,
  log: Log,
): Promise<RecoveredKey> {
  if ((await target.account.registration(method)) === undefined) {
    log(`depositing the backup key with the new fleet under the same ${methodName(method)}`);
    const { policy } = found.authority.registration.core;
    const kdf = method.kind === 'passcode' ? DEFAULT_KDF : ({ kind: 'none' } as const);
    assert(found.input, 'a recovery method that is typed has an input');
    const outcome = await target.client.deposit(method, found.key, found.input, {
      note: found.recipient,
      policy,
      kdf,
    });
    // An interrupted move may have deposited the key already. The next step checks that it is the same.
    requireDone(outcome);
  }
  const there = await recoverKey(target, { method, ask }, log);
  if (there.recipient !== found.recipient) {
    fail(
      'not-allowed',
      `the new fleet holds another backup key under your ${methodName(method)}: nothing was moved, and nothing was deleted`,
      {
        old: found.recipient,
        new: there.recipient,
      },
    );
  }
  return found;
}

export function moveOf(
  { kind }: RecoveryMethodId,
  { fleet: from }: DeviceSession,
  { fleet: to }: DeviceSession,
  done: boolean,
  isOwn = true,
): Move {
  return { method: kind, from: from.fleet.id, to: to.fleet.id, done, ...(!isOwn && { otherKey: true }) };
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
