/** Replaces the backup key, or finishes an interrupted rotation, and asks the person what the account leaves to them. */
import type { AccountItem, ActionResult, Loss, Rotated } from '#client';
import { canonicalPasscode, choosePasscode, PASSCODE, RECOVERY_CODE } from '#client/internal';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, HoldfastError, passcodeLines, utf8 } from '#protocol/base';
import { recipientOf } from '../../format/key.ts';
import { unfinishedV1Move } from '../v1/fleet.ts';
import { isInV1Fleet } from '../v1/profile.ts';
import { unlockWithOldRotation } from './migrate.ts';
import { keysAtHand } from './recipient.ts';
import { expectDone, failAsChanged, isTolerable } from './results.ts';
import { readState, type Session } from './session.ts';
import { once, type Unlock, unlock } from './unlock.ts';

export interface RotationResult extends Omit<Rotated, 'key'> {
  readonly recipient: string;
}

export interface RotationDialog {
  /** Undefined to only finish a rotation. */
  readonly unlock: Unlock | undefined;
  readonly askNew: NewSecretPrompt;
  /** Returns the recovery code of a still earlier key, if the person has it. */
  askEarlierCode(): Promise<string | undefined>;
  /** Throws unless the person agrees to lose the items that the rotation cannot open. */
  confirmUnopened(kinds: readonly AccountItem['kind'][]): Promise<void>;
  /** Throws unless the person agrees to lose the oldest keys. */
  confirmDrop(): Promise<void>;
}

const TO_FINISH = 'If a rotation was interrupted, finish it with its new passcode: holdfast rotate --finish';
/**
 * The errors of a recovery method that has ended. The last one occurs without a terminal, if the saved key was
 * replaced.
 */
const ENDED: readonly string[] = ['wrong-passcode', 'not-found', 'configuration'];
/** Errors after which the person may give up: they have typed nothing usable, or there is no key to replace. */
const GIVEN_UP: readonly string[] = ['weak-passcode', 'malformed', 'too-large', 'configuration', 'not-found'];

/** Rotates the account's key. Unless the person gives up, backups pause from now until that has worked. */
export async function rotateKey(session: Session, dialog: RotationDialog): Promise<RotationResult> {
  const { account, profile } = session;
  if (isInV1Fleet(profile))
    fail('not-allowed', 'a fleet of release 0.1 cannot rotate a key. Leave it first: holdfast move');
  const takeBack = dialog.unlock ? await account.noteLostDevice() : async () => undefined;
  const prompts = promptsFor(session, dialog);
  let resumed = await unlockForRotation(session, prompts).catch(async (error: unknown) => {
    if (!isTolerable(error) || GIVEN_UP.includes(error.code)) await takeBack();
    throw error;
  });
  const [passcode, oldPasscode] = [await prompts.newPasscode(), prompts.oldPasscode()];
  const accept: Loss[] = [];
  for (;;) {
    if (resumed) await takeBack();
    const result = await (resumed
      ? account.finishRotation(passcode, { accept })
      : account.reportLostDevice(passcode, { accept, oldPasscode }));
    if (result.ended !== undefined) return describe(session, result, resumed);
    if (result.kind === 'confirm') {
      accept.push(...(await askAbout(session, result, dialog)));
      continue;
    }
    if (result.kind === 'refused' || (result.kind === 'state-changed' && !result.cause)) await takeBack();
    // The passcode is that of an unfinished rotation, and this device has its key.
    const isRepeated =
      result.kind === 'refused' ? result.reason === 'old-passcode' : result.kind === 'state-changed';
    if (resumed || !isRepeated || !account.state.actions.includes('finishRotation')) expectDone(result);
    resumed = true;
  }
}

async function describe(session: Session, result: ActionResult, resumed: boolean): Promise<RotationResult> {
  const { account, home, profile } = session;
  const slot = (await account.lastReading())?.account;
  await home.removeFromOldRotation((saved) => saved.slot === slot);
  const { reading } = await readState(session);
  const [key] = await keysAtHand(account);
  return {
    fleet: reading.home.fleet,
    resumed,
    ended: result.ended ?? [],
    unfinished: [...(result.unfinished ?? []), ...unfinishedV1Move(profile)],
    recipient: await recipientOf(key ?? failAsChanged()),
  };
}

/** Asks the person what a rotation would lose. @returns what they agree to lose */
async function askAbout(
  session: Session,
  { unopened }: Extract<ActionResult, { kind: 'confirm' }>,
  dialog: RotationDialog,
): Promise<readonly Loss[]> {
  if (unopened === undefined) return dialog.confirmDrop().then(() => ['oldest-keys']);
  const code = unopened.includes('recovery-code') ? await dialog.askEarlierCode() : undefined;
  if (code === undefined) return dialog.confirmUnopened(unopened).then(() => ['other-key']);
  await unlock(session, { method: RECOVERY_CODE, ask: async () => code });
  return [];
}

type Prompts = ReturnType<typeof promptsFor>;

/**
 * Unlocks the key to replace, and asks for the new passcode. After an interrupted rotation, what opened that key may have
 * ended. Then the new passcode opens the new key.
 * @returns whether it only finishes such a rotation
 */
async function unlockForRotation(
  session: Session,
  { old, newPasscode, readBoth }: Prompts,
): Promise<boolean> {
  const {
    guessesLeft = 0,
    reading: { rotation },
  } = await readState(session);
  if (await opensSavedKey(session, newPasscode)) return true;
  const byNewPasscode = async (): Promise<boolean> => {
    requireSpareGuess(session);
    session.log('trying the new passcode, to finish an earlier rotation');
    await unlock(session, { method: PASSCODE, ask: newPasscode });
    return true;
  };
  if (old === undefined && rotation === 'none')
    fail('not-found', 'no rotation of this account has taken effect. Begin one: holdfast rotate');
  if (old === undefined) return byNewPasscode();
  const byOldMethod = async (): Promise<boolean> => {
    if (!(await unlock(session, old)).isCurrent)
      fail(
        rotation === 'none' ? 'not-allowed' : 'not-found',
        'this opens an earlier backup key, and not the current one',
      );
    await newPasscode();
    return false;
  };
  await readBoth();
  if (rotation === 'none') return byOldMethod();
  const isNewLikely = rotation === 'interrupted' && guessesLeft > 1;
  return isNewLikely ? firstOf(byNewPasscode, byOldMethod) : firstOf(byOldMethod, byNewPasscode);
}

/** Tries the new passcode on the key that this device saved for an interrupted rotation. That needs no guess. */
async function opensSavedKey(session: Session, newPasscode: () => Promise<string>): Promise<boolean> {
  const { account, log } = session;
  const announce = (): Promise<string> => {
    log('a rotation on this device was interrupted: its new passcode finishes it');
    return newPasscode();
  };
  const { owner } = account.state;
  const isSealed = (await account.ownerKeys()).some((key) => key.owner === owner && key.hasSealedKey);
  const isOpened = isSealed
    ? (await account.openSealedKey(await announce())).kind === 'done'
    : await unlockWithOldRotation(session, announce);
  if (isOpened === false) log('this passcode does not open the key that this device saved');
  return isOpened === true;
}

async function firstOf(first: () => Promise<boolean>, second: () => Promise<boolean>): Promise<boolean> {
  try {
    return await first();
  } catch (error) {
    if (!(error instanceof HoldfastError) || !ENDED.includes(error.code)) throw error;
    return second().catch((later: unknown) => {
      if (!(later instanceof HoldfastError)) throw later;
      // After two wrong guesses, only the later error has the right number of guesses left.
      const causes = later.code === error.code ? later.message : `${error.message}. Then: ${later.message}`;
      return fail(later.code, `${causes}. ${TO_FINISH}`, later.evidence, later);
    });
  }
}

/** Asks for each passcode once, because a descriptor can be read only once, and compares the two. */
function promptsFor(session: Session, { unlock: how, askNew }: RotationDialog) {
  let typedOld: Uint8Array | undefined;
  const textOf = (bytes: Uint8Array): string => passcodeLines(bytes, 'the passcode', { orLatin1: true })[0];
  const oldPasscode = (): string | undefined => typedOld && textOf(typedOld);
  const check = async (typed: string): Promise<string> => {
    await choosePasscode(typed, [session.profile.user]);
    const old = oldPasscode();
    if (old !== undefined && canonicalPasscode(old) === canonicalPasscode(typed))
      fail('weak-passcode', 'this is the old passcode, which the old key reveals: choose another one', {
        isOld: true,
      });
    return typed;
  };
  const newPasscode = once(() => askNew(check).then(check));
  if (how?.method.kind !== 'passcode')
    return { old: how, oldPasscode, newPasscode, readBoth: async () => undefined };
  const raw = async (): Promise<Uint8Array> => {
    requireSpareGuess(session);
    typedOld ??= how.ask.raw ? await how.ask.raw() : utf8(await how.ask());
    return typedOld;
  };
  return {
    old: { ...how, ask: Object.assign(async () => textOf(await raw()), { raw }) },
    oldPasscode,
    newPasscode,
    /** A script passes both passcodes, so equal ones are refused before any guess. */
    readBoth: async () => void (how.mayUseKept || (await raw().then(newPasscode))),
  };
}

/** People and scripts repeat this command, and during a rotation the passcode may be the only way to the key. */
function requireSpareGuess({ account }: Session): void {
  if (account.state.guessesLeft === 1)
    fail(
      'not-allowed',
      'only one guess is left, and this command never uses it. First type the current passcode, which gives all guesses back: holdfast key --adopt',
    );
}
