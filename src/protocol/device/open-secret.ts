/**
 * The client's cryptography for a guess: blinds a passcode, and opens the secret with the answers of the
 * fleet. make-registration.ts makes registrations.
 */
import { equalBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { addCheck, verifiedAnswer } from '../oprf/checked.ts';
import { blind, evaluate, finalize, reblind } from '../oprf/oprf.ts';
import { combineElements, type PartialEvaluation } from '../oprf/sharing.ts';
import type { Answer, Opened, OpenResult, Owner } from '../quorum/client/effects.ts';
import type { KeyOrSecret } from '../registration/backup-key.ts';
import { type Argon2id, harden, type MethodKeys } from '../registration/hardening.ts';
import { openKept } from '../registration/kept-keys.ts';
import { ownerScalar } from '../registration/owner-key.ts';
import type { Registration } from '../registration/registration.ts';
import { openSecret } from '../registration/secretbox.ts';
import { publicKeyOf, signWithUnlock } from '../registration/unlock.ts';

/** The passcode, the recovery code or the value of a passkey, as the OPRF takes it. */
export type Input = Secret<Uint8Array>;

export interface ClientCrypto {
  readonly random: Random;
  /** A faster Argon2id than the one in JavaScript. */
  readonly argon2id?: Argon2id;
}

/**
 * Derives the owner key of an account. It approves changes at once, and cancels announced ones.
 * @param backupKey 64 hex digits, or 32 bytes
 * @returns the option `owner` of `deposit` and `remove`
 * @throws as `ownerScalar`
 */
export function ownerOf(backupKey: KeyOrSecret): Owner {
  return ownerFrom(ownerScalar(backupKey));
}

/**
 * Makes the owner key on a device that keeps it, but not the backup key.
 * @param scalar what `ownerScalar` returned
 * @returns as `ownerOf`
 * @throws if the bytes are no private key
 */
export function ownerFrom(scalar: Secret<Uint8Array>): Owner {
  return { publicKey: publicKeyOf(scalar), sign: (bytes) => signWithUnlock(scalar, bytes) };
}

/**
 * Blinds the input for a guess.
 * @param previousBlind the blind of an earlier guess: pass it to repeat that guess with identical bytes
 * @returns the blind, and the element with its check, 162 bytes
 */
export function blindInput(
  input: Input,
  random: Random,
  previousBlind?: Uint8Array,
): { blind: Uint8Array; element: Uint8Array } {
  const made =
    previousBlind === undefined
      ? blind(input, random)
      : { blind: new Secret(previousBlind), element: reblind(input, new Secret(previousBlind)) };
  return { blind: made.blind.reveal(), element: addCheck(made.element, made.blind) };
}

/**
 * Opens the secret with any t correct answers. Each answer can be verified on its own, so the result also
 * names the nodes that gave a wrong one.
 */
export async function openRegistration(
  fleet: Fleet,
  registration: Registration,
  input: Input,
  blindScalar: Uint8Array,
  answers: readonly Answer[],
  tools: ClientCrypto,
): Promise<OpenResult> {
  const valid: PartialEvaluation[] = [];
  const liars: number[] = [];
  for (const { index, evaluated } of answers) {
    const publicShare = registration.core.publicShares[index - 1] ?? fail('alarm', 'an answer of no node');
    const element = verifiedAnswer(new Secret(blindScalar), publicShare, evaluated);
    if (element === undefined) liars.push(index);
    else valid.push({ index, element });
  }
  if (valid.length < fleet.threshold) return { sure: false, liars };
  const opened = await tryElement(
    registration,
    input,
    blindScalar,
    combineElements(valid.slice(0, fleet.threshold)),
    tools,
  );
  return { ...(opened && { opened }), sure: true, liars };
}

export async function tryElement(
  { core }: Registration,
  input: Input,
  blindScalar: Uint8Array,
  element: Uint8Array,
  tools: ClientCrypto,
): Promise<Opened | undefined> {
  const keys = await harden(
    finalize(input, new Secret(blindScalar), element),
    core.kdf.salt,
    core.kdf,
    tools.argon2id,
  );
  const secret = openSecret(keys, core.secret);
  return secret && { secret: secret.reveal(), sign: signerOf(keys), owner: ownerOf(secret) };
}

export function signerOf({ unlock }: MethodKeys): Opened['sign'] {
  return (bytes) => signWithUnlock(unlock.scalar, bytes);
}

/**
 * Checks a passcode locally, without using up a guess: the backup key decrypts the OPRF key of the registration
 * (kept-keys.ts).
 * @throws `not-allowed` if the registration does not keep that key
 */
export async function isInputOf(
  { slot, core }: Registration,
  key: Secret<Uint8Array>,
  input: Input,
  tools: ClientCrypto,
): Promise<boolean> {
  const { unlockKey, kdf, secret } = core;
  const { oprfKey } =
    openKept(key, { slot, unlockKey, salt: kdf.salt, secret }, core.kept) ??
    fail('not-allowed', 'this passcode was stored without what a check needs: store it again');
  const blinded = blind(input, tools.random);
  const output = finalize(input, blinded.blind, evaluate(oprfKey, blinded.element));
  return equalBytes((await harden(output, kdf.salt, kdf, tools.argon2id)).unlock.publicKey, unlockKey);
}
