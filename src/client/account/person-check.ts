/**
 * Asks the app to verify the person before any action that would let somebody who merely holds the device take over
 * the account or destroy the backups.
 */
import { fail } from '#protocol/base';
import { abortable } from '../vault/transport/abort.ts';
import type { BackupAccountOptions, GuardedAction } from './options.ts';
import { type ActionResult, EarlyResult } from './results.ts';

/** How long an unlock or a setup counts as proof that the owner holds the device. */
const UNLOCK_LIFETIME_MS = 300_000;

const UNVERIFIED: ActionResult = {
  kind: 'refused',
  reason: 'not-verified',
  message: 'Nothing was changed, because you have not confirmed that it is you.',
};

/** Aborts the attempt unless the person is verified. Actions call it after confirmations, before any change. */
export type RequirePerson = () => void;

/** Lets a setup require verification of whoever holds the device, and record that the setup has verified them. */
export interface PersonVerifier {
  readonly requirePerson: RequirePerson;
  /** Call it once the person has chosen the account's first recovery method, or has proved that they know it. */
  readonly noteSetup: (mayDelete: boolean) => void;
}

export const refuseUnverified: RequirePerson = () => {
  throw new EarlyResult(UNVERIFIED);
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
   * Records an unlock or a setup.
   * @param mayDelete false for a setup on a device that has other keys, which proves no right to delete their
   *   backups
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
   * Runs an action. If it stops at `requirePerson`, verifies the person and runs the action again. So the app is
   * asked only if something would change, and no lock is held while the person answers.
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

  /** Like `guard`, but for a setup, where `verifyPerson` may be missing. The person then stays unverified. */
  async guardIfAble(
    action: GuardedAction,
    signal: AbortSignal | undefined,
    attempt: (requirePerson: RequirePerson) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    const result = await attempt(() => {
      if (!this.#isJustUnlocked(action)) refuseUnverified();
    });
    if (result !== UNVERIFIED || !this.#verifyPerson) return result;
    if (!(await this.verify(action, signal))) return result;
    return attempt(() => undefined);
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
