/**
 * Asks the app to verify the person before any action that would let somebody who merely holds the device take over
 * the account, destroy the backups, or read what the app does not show.
 */
import { fail } from '#protocol/base';
import { abortable } from '../vault/transport/abort.ts';
import type { BackupAccountOptions, GuardedAction } from './options.ts';
import { type ActionResult, EarlyResult, NEEDS_UNLOCK, type Refusal } from './results.ts';

/** How long a proof that the owner holds the device lasts. */
const PROOF_LIFETIME_MS = 300_000;

const UNVERIFIED: Refusal = {
  kind: 'refused',
  reason: 'not-verified',
  message: 'Nothing was changed, because you have not confirmed that it is you.',
};

const READING_ACTIONS: readonly GuardedAction[] = ['restore', 'openBackup'];
const SETUP_ACTIONS: readonly GuardedAction[] = ['turnOn', 'finishReset'];

/** The ways in which a person shows that they are the owner, and the actions for which each one serves. */
const PROOFS = {
  /** An unlock, or a setup on a device that has no other key. */
  unlock: () => true,
  /** A setup on a device that has other keys. It proves no right to their backups. */
  'setup beside other keys': (action) => action !== 'deleteBackups' && !READING_ACTIONS.includes(action),
  /** A yes from `verifyPerson`, or the right answer to a reminder. Each change of a working account asks again. */
  check: (action) => READING_ACTIONS.includes(action) || SETUP_ACTIONS.includes(action),
} satisfies Record<string, (action: GuardedAction) => boolean>;

export type Proof = keyof typeof PROOFS;

/**
 * Aborts the attempt unless the person is verified. Actions call it after confirmations, before any change.
 * @param action by default the one that was guarded
 */
export type RequirePerson = (action?: GuardedAction) => void;

/** Lets a setup require verification of whoever holds the device, and record that the setup has verified them. */
export interface PersonVerifier {
  /** Call it before a setup changes an account that works. */
  readonly requireOwner: () => void;
  /** Call it before a device that has a key takes another. */
  readonly requirePerson: () => void;
  /** Call it before a new key is made. It requires nothing in an app without `verifyPerson`. */
  readonly requirePersonIfAble: () => void;
  /** Call it once the person has chosen the account's first recovery method, or has proved that they know it. */
  readonly noteProof: (proof: Proof) => void;
}

export class PersonCheck {
  readonly #verifyPerson: BackupAccountOptions['verifyPerson'];
  readonly #clock: () => number;
  /** When the person last gave each proof. */
  readonly #proofs = new Map<Proof, number>();
  /** When the person last typed each printed key. */
  readonly #typedKeys = new Map<string, number>();

  constructor(verifyPerson: BackupAccountOptions['verifyPerson'], clock: () => number) {
    this.#verifyPerson = typeof verifyPerson === 'function' ? verifyPerson : undefined;
    this.#clock = clock;
  }

  noteProof(proof: Proof): void {
    this.#proofs.set(proof, this.#clock());
  }

  noteTyped(key: string): void {
    this.#typedKeys.set(key, this.#clock());
  }

  /** Tells whether the person has just typed this key. That serves for its backups, even if the fleet is gone. */
  hasTyped(key: string): boolean {
    this.expireProofs();
    return this.#typedKeys.has(key);
  }

  /** Forgets the proofs that are too old. Call it often, so that setting the clock back cannot revive one. */
  expireProofs(): void {
    const all: Map<string, number>[] = [this.#proofs, this.#typedKeys];
    for (const proofs of all)
      for (const [proof, atMs] of proofs) {
        const ageMs = this.#clock() - atMs;
        if (ageMs < 0 || ageMs >= PROOF_LIFETIME_MS) proofs.delete(proof);
      }
  }

  /**
   * Asks the app whether the owner holds the device, unless a recent proof shows that.
   * @throws `configuration` if the app cannot be asked, even after an unlock; what `verifyPerson` throws
   */
  async verify(action: GuardedAction, signal?: AbortSignal): Promise<boolean> {
    const verifyPerson = this.#requireOption(action);
    if (this.#hasProofFor(action)) return true;
    if ((await abortable(async () => verifyPerson({ action }), signal)) !== true) return false;
    this.noteProof('check');
    return true;
  }

  /** Like `verify`, but `verifyPerson` may be missing. @returns undefined if the person is verified */
  async refusalFor(action: GuardedAction, signal: AbortSignal | undefined): Promise<Refusal | undefined> {
    if (this.#hasProofFor(action)) return undefined;
    if (this.#verifyPerson === undefined) return READING_ACTIONS.includes(action) ? NEEDS_UNLOCK : UNVERIFIED;
    return (await this.verify(action, signal)) ? undefined : UNVERIFIED;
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

  /** Like `guard`, but `verifyPerson` may be missing. Then only a recent proof verifies the person. */
  async guardIfAble(
    action: GuardedAction,
    signal: AbortSignal | undefined,
    attempt: (requirePerson: RequirePerson) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    const verified = new Set<GuardedAction>();
    for (;;) {
      let wanted = action;
      const result = await attempt((needed = action) => {
        wanted = needed;
        if (!verified.has(needed) && !this.#hasProofFor(needed)) throw new EarlyResult(UNVERIFIED);
      });
      if (result !== UNVERIFIED) return result;
      const refusal = await this.refusalFor(wanted, signal);
      if (refusal !== undefined) return refusal;
      verified.add(wanted);
    }
  }

  /** Runs a setup or an unlock like `guardIfAble`. */
  guardSetup(
    action: 'turnOn' | 'finishReset' | 'switchKey',
    signal: AbortSignal | undefined,
    attempt: (verifier: PersonVerifier) => Promise<ActionResult>,
  ): Promise<ActionResult> {
    return this.guardIfAble(action, signal, (requirePerson) =>
      attempt({
        requireOwner: () => requirePerson('changePasscode'),
        requirePerson: () => requirePerson(),
        requirePersonIfAble: () => {
          if (this.#verifyPerson !== undefined) requirePerson();
        },
        noteProof: (proof) => this.noteProof(proof),
      }),
    );
  }

  #hasProofFor(action: GuardedAction): boolean {
    this.expireProofs();
    return [...this.#proofs.keys()].some((proof) => PROOFS[proof](action));
  }

  #requireOption(action: GuardedAction): NonNullable<BackupAccountOptions['verifyPerson']> {
    return (
      this.#verifyPerson ??
      fail(
        'configuration',
        `"${action}" needs the option "verifyPerson" of openBackupAccount: a function that asks for the screen lock, or for a fresh sign-in`,
      )
    );
  }
}
