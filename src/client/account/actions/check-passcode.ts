/** Asks for the passcode as a reminder. `BackupAccount` documents this action. */
import { DAY_MS } from '#protocol/base';
import { textOf } from '../../vault/account.ts';
import { nextReminder } from '../../vault/passcode/reminders.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { ownerKeyOf, withKey } from '../device/key-list.ts';
import type { ProofKind } from '../device/records.ts';
import { type ActionResult, EarlyResult, STATE_CHANGED, waitUntil } from '../results.ts';
import { isReminderDue, remindsOfPrintedKey } from '../state/facts.ts';
import { requireCurrentKey } from './guards.ts';

/**
 * After this many wrong answers, each further attempt must wait a day. The nodes do not count these attempts, so
 * whoever holds the device could otherwise brute-force the passcode.
 */
const WRONG_ANSWERS_MAX = 10;

const WRONG: ActionResult = {
  kind: 'wrong',
  message:
    'This is not your current passcode. Try again, or choose a new one while this device has your key.',
};

/** Records that the person has just proved they have a recovery method. It may also answer the reminder. */
export async function noteProof(device: Device, method: ProofKind, key: string): Promise<void> {
  const nowMs = device.session.clock();
  const { reminder, reading } = device.notes;
  await device.note({ proof: { method, owner: ownerKeyOf(key), atMs: nowMs } });
  const isAskedFor =
    method === 'printed-key' ? reading && remindsOfPrintedKey(reading) : method === 'passcode';
  if (!isAskedFor || reminder === undefined) return;
  // An early answer does not lengthen the reminder interval: it does not show that the person remembers the
  // passcode for that long.
  const next = isReminderDue(reminder, nowMs)
    ? nextReminder(nowMs, reminder, reminder.wrongAnswers === 0)
    : { dueMs: nowMs + reminder.days * DAY_MS, days: reminder.days };
  await device.note({ reminder: { ...next, passcode: reminder.passcode, wrongAnswers: 0 } });
}

/**
 * Tests a passcode without the nodes, and counts a wrong answer. Every test that needs no `verifyPerson` uses this.
 * @throws the result `wait` after too many wrong answers
 */
async function testPasscodeLocally<T>(device: Device, test: () => Promise<T>): Promise<T> {
  const { reminder, proof } = device.notes;
  const nowMs = device.session.clock();
  const { wrongAnswers = 0, wrongAtMs = 0 } = reminder ?? {};
  if (wrongAnswers >= WRONG_ANSWERS_MAX && nowMs < wrongAtMs + DAY_MS)
    throw new EarlyResult(waitUntil(wrongAtMs + DAY_MS));

  const answer = await test();
  if (answer) return answer;
  await device.note({
    reminder: reminder && { ...reminder, dueMs: nowMs, wrongAnswers: wrongAnswers + 1, wrongAtMs: nowMs },
    ...(proof?.method === 'passcode' && { proof: undefined }),
  });
  return answer;
}

export const isCurrentPasscode = (
  { device, vault, signal }: FleetContext,
  passcode: string,
  key: string,
): Promise<boolean> =>
  testPasscodeLocally(device, () => vault.checkPasscode(textOf(passcode), key, { signal }));

/**
 * Recovers the key of an interrupted rotation from this device's encrypted copy. This uses no guess, so it also
 * works when the passcode is locked.
 * @returns undefined if the device has no copy that this passcode decrypts
 */
export async function openSealedKey(
  { device, vault }: FleetContext,
  passcode: string,
): Promise<string | undefined> {
  // If several attempts used the same passcode, try the key of the successful attempt first.
  const sealed = [
    device.currentKey ?? [],
    device.keys?.filter(({ status }) => status !== 'pending') ?? [],
  ].flat();
  const texts = new Set(sealed.flatMap(({ sealedKey }) => sealedKey ?? []));
  if (texts.size === 0) return undefined;
  return testPasscodeLocally(device, async () => {
    for (const text of texts) {
      const key = await vault.account.unsealKey(text, textOf(passcode));
      if (key === undefined) continue;
      await device.updateKeys((keys) => withKey(keys, key));
      return key;
    }
    return undefined;
  });
}

export async function checkPasscode(context: FleetContext, passcode: string): Promise<ActionResult> {
  const { device, reading } = context;
  const key = requireCurrentKey(context);
  if (reading.passcode?.state !== 'usable' || device.notes.reminder === undefined) return STATE_CHANGED;
  if (!(await isCurrentPasscode(context, passcode, key))) return WRONG;
  await noteProof(device, 'passcode', key);
  return { kind: 'done', message: 'That is your passcode.' };
}

/** Rewords an `unavailable` result for a passcode reminder: another device may have changed the passcode. */
export const explainUnchecked = (result: ActionResult): ActionResult =>
  result.kind === 'unavailable'
    ? {
        ...result,
        message: `This device cannot tell now whether that is your current passcode. ${result.message}`,
      }
    : result;
