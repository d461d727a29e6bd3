/**
 * Remembers the PINs that a token refused, so that no restart tries one again: a few wrong PINs lock an HSM.
 * The file has only a salted scrypt hash of each (`SALT SCRYPT`), because a refused PIN may be nearly the
 * right one.
 */
import { randomBytes, scryptSync } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import { fail, HoldfastError, type Secret } from '#protocol/base';

/** CKR_PIN_EXPIRED, CKR_PIN_LOCKED and CKR_USER_PIN_NOT_INITIALIZED: the same PIN may work after a repair. */
const NOT_WRONG: readonly unknown[] = ['0xa3', '0xa4', '0x102'];

export const isWrongPin = (error: unknown): boolean =>
  error instanceof HoldfastError &&
  error.code === 'pin-refused' &&
  error.evidence['call'] === 'C_Login' &&
  !NOT_WRONG.includes(error.evidence['returned']);

/** Runs `logIn`, unless this token has refused this PIN before. @throws `pin-refused` */
export async function unlessRefused<T extends { readonly died: Promise<unknown> }>(
  file: string,
  { label, pin }: { readonly label: string; readonly pin: Secret<string> },
  logIn: () => Promise<T>,
): Promise<T> {
  const lineFor = (salt: string): string => `${salt} ${scryptSync(pin.reveal(), salt + label, 32).toHex()}`;
  const lines = existsSync(file) ? (readFileSync(file, 'utf8').match(/.+/g) ?? []) : [];
  if (lines.some((line) => line === lineFor(line.split(' ')[0] ?? '')))
    fail(
      'pin-refused',
      `the token refused this PIN before, and nothing was tried: if it is right now, remove ${file}`,
    );
  const remember = (error: unknown): void => {
    if (!isWrongPin(error)) return;
    try {
      writeAtomically(file, `${[...lines, lineFor(randomBytes(16).toHex())].join('\n')}\n`);
    } catch {
      // Ignore a failed write. The program must still exit with the code for a refused PIN, which also keeps
      // systemd from restarting it.
    }
  };
  try {
    const token = await logIn();
    // Also remember a later refusal, because the token logs in again after each outage.
    void token.died.then(remember);
    return token;
  } catch (error) {
    remember(error);
    throw error;
  }
}
