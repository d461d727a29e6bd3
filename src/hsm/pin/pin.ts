/**
 * Gets a token's PIN from the source that the configuration names (token-config.ts): a file descriptor, a
 * systemd credential, or m of n custodians who connect to a socket. It may also be a file. The PIN
 * stays only in this process's memory. If the token comes back after a failure, the program opens it again
 * with that PIN.
 */
import { closeSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { readUtf8Secret } from '#platform/system';
import { fail, Secret } from '#protocol/base';
import { inheritedPin, keepPin } from './reexec.ts';
import type { PinLocation } from './token-config.ts';
import type { PinProtection } from './unlock-messages.ts';
import { waitForCustodians } from './unlock-socket.ts';

/** Receives reports while the program waits for a PIN. */
export interface PinLog {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

export interface PinOptions {
  readonly logger: PinLog;
  /** Aborts the wait for custodians. */
  readonly stop: AbortSignal;
  /** The configuration key that errors name. Default `token`. */
  readonly key?: string;
  /** Tells custodians that the caller will store the PIN. */
  readonly storesPin?: PinProtection | undefined;
  /**
   * For a command that takes the custodians' cards itself, in place of the socket. A PIN from this function is not
   * kept for restarts.
   */
  readonly cardsPin?: (() => Secret<string>) | undefined;
}

/** @throws `configuration` naming the key; the reason of `stop` if it was aborted */
export async function obtainPin(
  location: PinLocation,
  { logger, stop, key = 'token', cardsPin, storesPin }: PinOptions,
): Promise<Secret<string>> {
  if (cardsPin && location.pin?.custodians) return cardsPin();
  const { label } = location;
  const inherited = inheritedPin(label);
  if (inherited !== undefined) return inherited;
  const obtained = await fromSource(location, { logger, stop, key, storesPin });
  keepPin(label, obtained, location.pin?.custodians !== undefined || location.pin?.fd !== undefined);
  return obtained;
}

function fromSource(
  location: PinLocation,
  { logger, stop, key, storesPin }: PinOptions,
): Promise<Secret<string>> | Secret<string> {
  const { label, pinFile, pin } = location;
  if (pinFile !== undefined)
    logger.warn({ pinFile }, 'the PIN of the token is in a file, so a copy of this disk gives it');
  if (pin?.custodians !== undefined)
    return fromCustodians(pin.custodians.token ?? label, pin.custodians, { logger, stop, storesPin });
  return readPinAtOnce(location, key);
}

/**
 * Reads a PIN from a source that does not wait for people.
 * @throws `configuration` if the source is custodians
 */
export function readPinAtOnce({ pinFile, pin }: PinLocation, key = 'token'): Secret<string> {
  if (pinFile !== undefined) return readPin(pinFile, key);
  if (pin?.fd !== undefined) return fromDescriptor(pin.fd, key);
  if (pin?.credential !== undefined) return fromCredential(pin.credential, key);
  return fail(
    'configuration',
    `${key}.pin.custodians: only the program itself waits for custodians: pass --pin-fd`,
  );
}

/** @returns the first line of the PIN file @throws `configuration` if others may read the file */
export function readPin(file: string, key = 'token'): Secret<string> {
  return firstLine(file, `${key}.pinFile`, file);
}

function fromCredential(name: string, key: string): Secret<string> {
  const folder = process.env['CREDENTIALS_DIRECTORY'];
  if (folder === undefined)
    return fail(
      'configuration',
      `${key}.pin.credential: systemd gave no credentials: LoadCredential= in the unit`,
    );
  // Allow group read permission. From version 254 on, systemd grants access by an ACL, whose mask shows as
  // that permission.
  return firstLine(join(folder, name), `${key}.pin.credential`, name, 0o037);
}

/** Reads the PIN and closes the descriptor, so that no child process and no later code can read it again. */
function fromDescriptor(fd: number, key: string): Secret<string> {
  const pin = new Secret(readUtf8Secret(fd, `${key}.pin.fd`));
  closeSync(fd);
  // Reopen a standard stream as /dev/null. Otherwise the next socket gets its number, and libuv aborts when
  // it closes that socket.
  if (fd <= 2) openSync('/dev/null', 'r+');
  return pin;
}

function firstLine(file: string, key: string, name: string, forbidden = 0o077): Secret<string> {
  const others = (statSync(file, { throwIfNoEntry: false })?.mode ?? 0) & forbidden;
  if (others !== 0)
    fail('configuration', `${key}: others may read ${name}: chmod 600`, { others: others.toString(8) });
  return new Secret(readUtf8Secret(file, key));
}

type Custodians = NonNullable<NonNullable<PinLocation['pin']>['custodians']>;

function fromCustodians(
  token: string,
  { socket, ceremony }: Custodians,
  { logger, stop, storesPin }: PinOptions,
): Promise<Secret<string>> {
  return waitForCustodians(
    { ceremony, token, socket, storesPin },
    ({ given, needed }, refused) => {
      if (refused !== undefined)
        logger.warn({ token, why: refused.message, ...refused.evidence }, 'a share was refused');
      else if (needed === 0) logger.info({ token }, 'enough custodians have come');
      else logger.info({ token, given: given.length, needed }, 'a custodian has come');
    },
    () => logger.warn({ socket, token, ceremony }, 'waiting for custodians: holdfast custodian give'),
    stop,
  );
}
