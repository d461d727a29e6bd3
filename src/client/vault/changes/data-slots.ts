/**
 * Reads and changes the slots whose registration carries data: the app's secrets, and the contacts. A change
 * is a compare-and-swap, so devices that write at the same time lose nothing.
 */
import { fail } from '#protocol/base';
import { type Deposited, failInDoubt, isAtMost } from '#protocol/client';
import { PASSCODE, type RecoveryMethodId, type Registration } from '#protocol/registration';
import { type Account, type BackupKey, requireDeposited, skipFleet } from '../account.ts';
import { mergeAppSecrets, openAppSecrets } from '../attachments/app-secrets.ts';
import { deleteSlot, endsOriginals, isMadeWith, readRecord, readSlot, type Slot } from '../reading/slots.ts';
import { sleep } from '../transport/abort.ts';
import { randomFraction } from '../transport/call-fleet.ts';

const TRIES_MAX = 8;
/** The first pause before a retry: about as long as one write takes. It doubles with each try. */
const PAUSE_MS = 100;

/**
 * A data slot (secrets or contacts), read from the fleet that currently has it. That may be a retiring fleet,
 * if a move was interrupted after the passcode.
 */
export interface Held extends Slot {
  /** False while another write may be in progress. */
  readonly isSettled: boolean;
}

/**
 * Reads a data slot. If this fleet never had it, it looks in the retiring fleets.
 * @throws `not-allowed` if the nodes do not know this slot; `no-quorum` also if it may be in an unreachable fleet
 */
export async function read(account: Account, method: RecoveryMethodId): Promise<Held> {
  const slot = await readRecord(account, method);
  if (slot.reports.length === 0)
    fail(
      'not-allowed',
      `these nodes run an earlier release, which keeps no ${method.kind}: tell the operator`,
    );
  const here = { ...slot, isSettled: isAtMost(account, slot, 'voted', slot.generation) };
  if (slot.registration !== undefined || slot.isRemoved) return here;
  for (const at of account.elsewhere('retiring')) {
    const there = await readRecord(at, method);
    if (there.registration !== undefined) return { ...there, isSettled: true };
    if (endsOriginals(there) && !(await readSlot(at, PASSCODE)).isRemoved) break;
  }
  return here;
}

/**
 * Deletes the originals of a slot that an interrupted move left in retiring fleets. Otherwise they would outlive a
 * change to the copy, and bring back data that was removed.
 */
export async function deleteOriginals(copy: Slot, key: BackupKey): Promise<void> {
  const { at: account, method, registration } = copy;
  if (!account.isActive || !(endsOriginals(copy) || isMadeWith(registration, key))) return;
  const deleteIn = async (at: Account): Promise<void> => {
    const original = await readSlot(at, method);
    if (!isMadeWith(original.registration, key)) return;
    if (registration === undefined || isCopied(original.registration, registration, key))
      requireDeposited(await deleteSlot(original, key, account.fleet.id));
  };
  for (const at of account.elsewhere('retiring')) await deleteIn(at).catch(skipFleet(at));
}

/**
 * Tells whether the original slot can be deleted, given its copy. For a recovery code or contact list, it
 * always can. Secrets are merged, so the copy must have all of them.
 */
function isCopied(original: Registration, copy: Registration, key: BackupKey): boolean {
  if (original.core.place.method.kind !== 'secrets') return true;
  const before = openAppSecrets([key], original);
  const copied = openAppSecrets([key], copy);
  return (
    before !== undefined && copied !== undefined && mergeAppSecrets(before, copied)?.size === copied.size
  );
}

type Write = (held: Held, isFirstTry: boolean) => Promise<Deposited | undefined> | undefined;

/**
 * Changes a data slot by compare-and-swap, and retries after a conflict.
 * @param write deposits with the options of `swapOf`. It is called again if another device wrote first, and
 *   may then find its own change. On the first try it can return nothing, to change nothing.
 */
export async function rewrite(
  account: Account,
  method: RecoveryMethodId,
  key: BackupKey,
  write: Write,
): Promise<void> {
  let mayBeInForce = false;
  try {
    await repeatWrite(account, method, key, async (held, isFirstTry) => {
      const done = await write(held, isFirstTry);
      mayBeInForce ||= done !== undefined && 'mayBeInForce' in done;
      return done;
    });
  } catch (error) {
    if (mayBeInForce) failInDoubt(error);
    throw error;
  }
}

async function repeatWrite(
  account: Account,
  method: RecoveryMethodId,
  key: BackupKey,
  write: Write,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const held = await read(account, method);
    if (held.at !== account)
      fail(
        'held-elsewhere',
        `the ${method.kind} are still in a fleet that is being retired: finish the move first`,
      );
    await deleteOriginals(held, key);
    const done = await write(held, tries === 0);
    if (done === undefined) return;
    if (done.kind !== 'superseded') {
      requireDeposited(done);
      // Read the status, which saves the new record on this device in case the nodes lose theirs.
      return void (await account.client.status(method).catch(() => undefined));
    }
    await sleep(PAUSE_MS * 2 ** tries * randomFraction(), account.signal);
  }
  fail('stale-generation', `other devices change the ${method.kind} all the time: try again`);
}
