/**
 * Has the app verify the person before an action with which somebody who merely holds the device could take the
 * account, or destroy the backups.
 */
import { fail } from '#protocol/base';
import { abortable } from '../transport/abort.ts';
import type { BackupAccountOptions, GuardedAction } from './options.ts';
import { type ActionResult, Outcome } from './results.ts';

/** How long an unlock or a setup shows that the owner holds the device. */
const UNLOCK_LIFETIME_MS = 300_000;

const UNVERIFIED: ActionResult = {
  kind: 'refused',
  reason: 'not-verified',
  message: 'Nothing was changed, because you have not confirmed that it is you.',
};

/** Ends an attempt unless the person is verified. An action calls it after its questions, and before any change. */
export type RequirePerson = () => void;

/** What a setup needs to know, and can show, of whoever holds the device. */
export interface Holder {
  readonly requirePerson: RequirePerson;
  /** Call it once the holder has chosen the account's first method, or has shown that they know it. */
  readonly noteSetup: (mayDelete: boolean) => void;
}

export const refuseUnverified: RequirePerson = () => {
  throw new Outcome(UNVERIFIED);
};

export class PersonCheck {
  readonly #verifyPerson: BackupAccountOptions['verifyPerson'];
  readonly #clock: () => number;
  #unlockedAtMs: number | undefined;
  #mayDelete = false;

  constructor(verifyPerson: BackupAccountOptions['verifyPerson'], clock: () => number) {
    this.#verifyPerson = verifyPerson;
    this.#clock = clock;
  }

  /**
   * Notes an unlock or a setup.
   * @param mayDelete false for a setup on a device that has keys: it shows no right to the backups under those
   */
  noteUnlock(mayDelete = true): void {
    this.#unlockedAtMs = this.#clock();
    this.#mayDelete = mayDelete;
  }

  /** Forgets an unlock that is too old. Call it often, so that setting the clock back cannot revive one. */
  expireUnlock(): void {
    const ageMs = this.#clock() - (this.#unlockedAtMs ?? 0);
    if (ageMs < 0 || ageMs >= UNLOCK_LIFETIME_MS) this.#unlockedAtMs = undefined;
  }

  /**
   * Asks the app whether the owner holds the device, unless a recent unlock shows that.
   * @throws `configuration` if the app cannot be asked, even after an unlock; what `verifyPerson` throws
   */
  async verify(action: GuardedAction, signal?: AbortSignal): Promise<boolean> {
    const verifyPerson = this.#requireOption(action);
    return (
      this.#isJustUnlocked(action) || (await abortable(async () => verifyPerson({ action }), signal)) === true
    );
  }

  /**
   * Runs an action, and runs it again once the person is verified, if it has come as far as `requirePerson`. So the
   * app is asked only if something would change, and no lock is held while the person answers.
   * @throws as `verify`
   */
  async guard(
    action: GuardedAction,
    signal: AbortSignal | undefined,
    attempt: (requirePerson: RequirePerson) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    this.#requireOption(action);
    return this.guardIfAble(action, signal, attempt);
  }

  /** Runs an action like `guard`, for a setup, which needs no `verifyPerson`. Without it, the person stays unverified. */
  async guardIfAble(
    action: GuardedAction,
    signal: AbortSignal | undefined,
    attempt: (requirePerson: RequirePerson) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    const result = await attempt(() => void (this.#isJustUnlocked(action) || refuseUnverified()));
    const isVerified = result === UNVERIFIED && this.#verifyPerson && (await this.verify(action, signal));
    return isVerified ? attempt(() => undefined) : result;
  }

  #isJustUnlocked(action: GuardedAction): boolean {
    this.expireUnlock();
    return this.#unlockedAtMs !== undefined && (this.#mayDelete || action !== 'deleteBackups');
  }

  #requireOption(action: GuardedAction): NonNullable<BackupAccountOptions['verifyPerson']> {
    return typeof this.#verifyPerson === 'function'
      ? this.#verifyPerson
      : fail(
          'configuration',
          `"${action}" needs the option "verifyPerson" of openBackupAccount: a function that asks for the screen lock, or for a fresh sign-in`,
        );
  }
}
