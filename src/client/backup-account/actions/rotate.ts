/** Replaces the key after a device was lost. `BackupAccount` documents these actions. */
import { fail, HoldfastError } from '#protocol/base';
import type { Device } from '../device.ts';
import { type KeyList, ownerKeyOf, withKey } from '../key-list.ts';
import type { RotationOptions } from '../options.ts';
import type { Look } from '../refresh.ts';
import { type ActionResult, askFor, Outcome, STATE_CHANGED } from '../results.ts';
import { isRefusedInput, nextKey, requireCurrentKey } from './guards.ts';

const IS_UNFINISHED: ActionResult = {
  kind: 'state-changed',
  message:
    'This passcode is set already, but replacing your key is not finished. Finish it, or choose another passcode if you have lost a device since.',
};

/**
 * Stops backups under the active key before the fleet is asked, so that an outage does not undo the report.
 * @returns the key, unless it was marked already
 */
export async function markExposed(device: Device): Promise<string | undefined> {
  const { key } =
    device.requireKeys().find(({ status, isExposed }) => status === 'active' && !isExposed) ?? {};
  if (key !== undefined) await device.updateKeys((keys) => withKey(keys, key, { isExposed: true }));
  return key;
}

/**
 * Always makes a new key. It never finishes an earlier rotation instead, because only the person knows whether a device
 * was lost since. @param marked from `markExposed`. If the call is refused, the person may have given up.
 */
export async function reportLostDevice(
  look: Look,
  newPasscode: string,
  options: RotationOptions,
  marked: string | undefined,
): Promise<ActionResult> {
  const { device, reading } = look;
  try {
    return await rotate(look, newPasscode, options, false);
  } catch (error) {
    const isRefused = isRefusedInput(error) || (error instanceof Outcome && error.result.kind === 'confirm');
    if (isRefused && marked !== undefined)
      await device.updateKeys((keys) => withKey(keys, marked, { isExposed: undefined }));
    const { isUnfinished, isExposed } = device.currentKey ?? {};
    const canFinish = (isUnfinished || reading.rotation === 'interrupted') && !isExposed;
    if (canFinish && error instanceof HoldfastError && error.evidence['isOld']) return IS_UNFINISHED;
    throw error;
  }
}

export async function finishRotation(
  look: Look,
  passcode: string,
  options: RotationOptions,
): Promise<ActionResult> {
  requireCurrentKey(look);
  if (!look.device.state.actions.includes('finishRotation')) return STATE_CHANGED;
  return rotate(look, passcode, options, look.reading.rotation !== 'none');
}

/** @param mayResume whether the current passcode continues the rotation that made the current key */
async function rotate(
  look: Look,
  passcode: string,
  { accept = [], oldPasscode, saveKey }: RotationOptions,
  mayResume: boolean,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = look;
  const current = requireCurrentKey(look);
  const resumes =
    mayResume && !device.currentKey?.isExposed && (await vault.checkPasscode(passcode, current, { signal }));
  const [old = current] = resumes ? await vault.earlierKeys(current, { signal }) : [];
  const newKey = old === current ? nextKey(look) : current;
  await saveKey?.(newKey, old);

  const before = device.requireKeys();
  await device.noteBeforeChange({ isInDoubt: true });
  await device.updateKeys((keys) => {
    const status = newKey !== current && ({ status: 'pending', unusedAt: [reading.version] } as const);
    return withKey(withKey(keys, old, { isExposed: true }), newKey, { ...status, isUnfinished: true });
  });
  const { ended, unfinished } = await vault
    .rotate(old, passcode, {
      newKey,
      oldPasscode,
      earlierKeys: before
        .map(({ key }) => key)
        .filter((key) => key !== current && reading.otherOwners.includes(ownerKeyOf(key))),
      about: device.context.options.about ?? [],
      deleteUnopened: accept.includes('other-key'),
      dropOldestKeys: accept.includes('oldest-keys'),
      signal,
    })
    .catch(async (error: unknown) => {
      if (isRefusedInput(error)) await device.updateKeys((keys) => undo(keys, before, [old, newKey]));
      const evidence = error instanceof HoldfastError ? error.evidence : {};
      if ('unopened' in evidence) throw new Outcome(askFor('other-key', accept));
      throw 'earlierKeys' in evidence ? new Outcome(askFor('oldest-keys', accept)) : error;
    });
  const [failure] = unfinished;
  if (failure !== undefined)
    fail('unreachable', `the old key may still have power in another fleet: ${failure.message}`);
  await device.updateKeys((keys) => withKey(keys, newKey, { isUnfinished: undefined }));
  await device.note({ interrupted: [] });
  return {
    kind: 'done',
    ended,
    message:
      newKey === current
        ? 'The interrupted replacement is finished. Devices that were unlocked since keep the key.'
        : 'Your key is replaced. Earlier recovery codes, passkeys and printed keys no longer unlock your account.',
  };
}

/** Puts these keys back as they were. One that was not there has never been sent. */
const undo = (keys: KeyList, before: KeyList, changed: readonly string[]): KeyList =>
  keys.flatMap((stored) =>
    changed.includes(stored.key) ? before.filter(({ key }) => key === stored.key) : stored,
  );
