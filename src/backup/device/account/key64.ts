/**
 * The mode without a fleet: the person keeps the backup key as 64 hexadecimal digits. If they lose it, nobody
 * can help. The digits have no checksum. Instead the recipient shows whether the key is right, because the
 * device and every backup know it.
 */

import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bech32 } from '@scure/base';
import { canonicalCode, decodePrintedKey, PRINTED_KEY_SYMBOLS } from '#client/internal';
import type { Prompt } from '#platform/prompts';
import {
  asSymbols,
  fail,
  fromBase64url,
  idToBytes,
  runsOf,
  Secret,
  toBase64url,
  toHex,
  toId,
} from '#protocol/base';
import { headerFor } from '../../format/header.ts';
import {
  type BackupKey,
  generateBackupKey,
  HYBRID,
  recipientOf,
  recipientsOf,
  x25519RecipientOf,
} from '../../format/key.ts';
import { recordKeyOf } from '../../format/record.ts';
import { openTarget } from '../../storage/open-target.ts';
import { listVersions, type Version } from '../../storage/versions.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from '../backups/preflight.ts';
import { versionsAt } from '../backups/restore.ts';
import { type BackupResult, type Recipient, runBackup } from '../backups/run-backup.ts';
import { type OpenedBackup, selectEarlierVersion, selectVersion } from '../backups/select-version.ts';
import { findTypo } from '../backups/typo.ts';
import { shortRecipient } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { ConfirmLoss, Progress } from '../ui.ts';

const DIGITS = 64;
const GROUP = 4;

/**
 * Formats a backup key as 64 digits.
 * @returns sixteen groups of four hexadecimal digits
 */
export function formatKey64(key: BackupKey): Secret<string> {
  return new Secret((toHex(key.reveal()).match(new RegExp(`.{${GROUP}}`, 'g')) ?? []).join('-'));
}

/**
 * Reads 64 digits, or an app's printed key. It ignores case, spaces, dashes, and text around 64 digits.
 * @throws `malformed` naming the place of an invalid digit
 */
export function parseKey64(typed: string): BackupKey {
  const found = runsOf(asSymbols(typed), `[0-9A-F]{${GROUP}}`, '[\\s>-]{0,12}', DIGITS / GROUP);
  // There is no checksum to choose between several.
  const text = ((found.length === 1 ? found[0] : undefined) ?? canonicalCode(typed)).toLowerCase();
  const strange = [...text].findIndex((digit) => !/[0-9a-f]/.test(digit));
  // Sixty hexadecimal digits are no printed key, but 64 digits that lack a group.
  if (strange >= 0 && text.length === PRINTED_KEY_SYMBOLS) return new Secret(decodePrintedKey(typed));
  if (strange >= 0)
    return fail('malformed', 'a 64-digit key has only 0-9 and a-f', {
      group: Math.floor(strange / GROUP) + 1,
    });
  if (text.length !== DIGITS) return fail('malformed', `expected ${DIGITS} digits`, { got: text.length });
  return new Secret(idToBytes(toId(text)));
}

/** Reads a backup key that a person typed: an age identity, or 64 digits. @throws `malformed` */
export function readBackupKey(typed: string): BackupKey {
  const text = typed.trim().toUpperCase();
  if (!text.startsWith('AGE-SECRET-KEY-')) return parseKey64(typed);
  // Prevents a mistake: an identity that opens only some backups must not become the account's backup key.
  if (!text.startsWith(HYBRID))
    return fail(
      'malformed',
      `this opens some backups, and is not the backup key: give ${HYBRID}1... or 64 digits`,
    );
  try {
    return new Secret(bech32.decodeToBytes(text).bytes);
  } catch (error) {
    return fail('malformed', 'the age identity is mistyped', {}, error);
  }
}

/** Reads one backup key, or the lines of a sheet that `holdfast key` has printed. @throws `malformed` */
export function readBackupKeys(typed: string): readonly [BackupKey, ...BackupKey[]] {
  const lines = typed.split('\n').map((line) => line.trim());
  const [first = '', ...earlier] = lines.filter(resemblesKey);
  if (earlier.length > 0) return [readBackupKey(first), ...earlier.map(readBackupKey)];
  // One key may be wrapped, or stand inside a message.
  return [readBackupKey(lines.find((line) => WHOLE_KEY.test(line)) ?? typed)];
}

const WHOLE_KEY = /^(AGE-SECRET-KEY-PQ-1\w{58}|([0-9a-f]{4}[ -]?){16})$/i;

/** Accepts a mistyped key too. If its line were skipped, an earlier key of the sheet would count as the current one. */
function resemblesKey(line: string): boolean {
  if (line.toUpperCase().startsWith(HYBRID)) return true;
  const symbols = asSymbols(line).replace(/[\s-]/g, '');
  const digits = symbols.replace(/[^0-9A-F]/g, '');
  return digits.length >= DIGITS - 2 * GROUP && symbols.length - digits.length <= GROUP;
}

/**
 * Refuses to replace the device's key, and names the option that allows it.
 * @throws `not-allowed`
 */
export const refuseReplacement: ConfirmLoss = async (loss) =>
  fail('not-allowed', `${loss} If you mean to replace it, pass --replace`);

interface NewKey64 {
  readonly digits: Secret<string>;
  readonly recipient: string;
}

/**
 * Makes a key and lets this device back up with it. The key is shown once and stored nowhere.
 * @param confirm called if this device has a key already
 * @param show called before the key is used, so that no backup gets a key that nobody has seen
 */
export async function generateKey64(
  home: DeviceHome,
  confirm = refuseReplacement,
  show: (generated: NewKey64) => Promise<void> = async () => undefined,
): Promise<NewKey64> {
  const existing = await home.key64();
  if (existing !== undefined)
    await confirm(
      `This device has a 64-digit key already (${shortRecipient(existing.recipient)}). ${REPLACED}`,
    );
  const key = generateBackupKey();
  const generated = { digits: formatKey64(key), recipient: await recipientOf(key) };
  await show(generated);
  await useKey64(home, key);
  await rm(uncheckedMark(home), { force: true });
  return generated;
}

const REPLACED =
  'With a new one, later backups do not open with the key that you wrote down, and earlier ones open only with that key.';

/**
 * An empty file. It exists while the key of this device was typed only once, so that a digit of it may be
 * wrong.
 */
const uncheckedMark = (home: DeviceHome): string => join(home.path, 'key64.unchecked');

/**
 * Lets this device back up with a key that the person already has.
 * @param confirm called if this device has another key
 */
export async function enterKey64(
  home: DeviceHome,
  ask: Prompt,
  confirm = refuseReplacement,
): Promise<string> {
  const key = parseKey64(await ask());
  const existing = await home.key64();
  const isSame = existing !== undefined && (await recipientsOf(key)).has(existing.recipient);
  if (existing !== undefined && !isSame)
    await confirm(
      `This is not the key of this device (${shortRecipient(existing.recipient)}): perhaps a digit is wrong. ${REPLACED}`,
    );
  const recipient = await useKey64(home, key);
  await (isSame
    ? rm(uncheckedMark(home), { force: true })
    : writeFile(uncheckedMark(home), '', { mode: 0o600 }));
  return recipient;
}

async function useKey64(home: DeviceHome, key: BackupKey): Promise<string> {
  const recipient = await recipientOf(key);
  await home.saveKey64({
    recipient,
    x25519: await x25519RecipientOf(key),
    records: toBase64url(recordKeyOf(key).reveal()),
  });
  return recipient;
}

/**
 * Asks for the 64 digits, and checks that they are the expected key.
 * @param from backups to compare with; by default the key of this device, if it has one
 * @returns whether there was something to compare with
 * @throws `malformed` if it is another key
 */
export async function checkKey64(
  home: DeviceHome,
  ask: Prompt,
  from?: string,
): Promise<{ recipient: string; compared: boolean }> {
  const own = (await home.key64())?.recipient;
  const expected =
    from === undefined
      ? own
      : (await versionsAt(from, undefined)).find(({ header }) => header)?.header?.recipient;
  const key = parseKey64(await ask());
  const fitting = await recipientsOf(key);
  if (expected !== undefined && !fitting.has(expected)) await refuseKey(key, expected);
  if (own !== undefined && fitting.has(own)) await rm(uncheckedMark(home), { force: true });
  return { recipient: await recipientOf(key), compared: expected !== undefined };
}

/**
 * Returns the recipient for new backups under this device's 64-digit key.
 * @throws `configuration` if this device has no 64-digit key
 */
export async function recipientOfKey64(home: DeviceHome, target: string, x25519 = false): Promise<Recipient> {
  const existing = await home.key64();
  if (existing === undefined)
    return fail(
      'configuration',
      'this device has no 64-digit key. Run: holdfast key64 generate, or key64 enter',
    );
  const { records, ...recipients } = existing;
  const recordKey = records === undefined ? undefined : new Secret(fromBase64url(records));
  const own = [existing.recipient, existing.x25519];
  const versions = existsSync(uncheckedMark(home)) ? await listVersions(openTarget(target)) : [];
  const { device } = (await home.backupIndex()) ?? {};
  const hasOwn = ({ header }: Version) => own.includes(header?.recipient);
  // A backup that another device made with this key shows that it was typed correctly.
  const isProven = versions.some((version) => hasOwn(version) && version.device !== device);
  const isSuspect =
    !isProven &&
    versions.some(
      (version) => version.header !== undefined && !('fleet' in version.header) && !hasOwn(version),
    );
  return { header: headerFor(recipients, x25519), recordKey, risks: isSuspect ? [MISTYPED] : [] };
}

const MISTYPED =
  'earlier backups there have another key than the one that was typed on this device: perhaps a digit is wrong. Compare it with your paper: holdfast key64 check';

/**
 * Backs up a folder under this device's 64-digit key.
 * @throws `configuration` if this device has no 64-digit key; errors of `runBackup`
 */
export async function backUpWithKey64(
  home: DeviceHome,
  folder: string,
  target: string,
  progress: Progress,
  options: BackupOptions = DEFAULT_OPTIONS,
): Promise<BackupResult> {
  return runBackup(
    home,
    folder,
    target,
    await recipientOfKey64(home, target, options.x25519),
    progress,
    options,
  );
}

/**
 * Opens a backup with its 64 digits, or with any key of a printed sheet.
 * @param wanted the name of a version; by default the newest that has the first key, or else an earlier one
 * @throws `malformed` if it is another key; errors of `work`
 */
export async function openWithKey64<T>(
  from: string,
  wanted: string | undefined,
  ask: Prompt,
  work: (backup: OpenedBackup) => Promise<T>,
) {
  const versions = await versionsAt(from, wanted);
  const [key, ...earlier] = readBackupKeys(await ask());
  const backup = (await selectVersion(versions, key)) ?? (await selectEarlierVersion(versions, earlier));
  if (backup !== undefined) return work(backup);
  const expected = versions.flatMap(({ header }) => header?.recipient ?? []);
  const [newest] = expected;
  if (newest === undefined)
    return fail('storage-unfaithful', `${versions[0]?.damage}, and this key does not open this backup`);
  const fitting = await recipientsOf(key);
  const opened = (await versionsAt(from, undefined)).find(({ header }) =>
    fitting.has(header?.recipient ?? ''),
  );
  if (opened === undefined) return refuseKey(key, newest, ...expected);
  return fail('malformed', `this is another key: it opens version ${opened.name}. ${WHERE_TO_LOOK}`, {
    expected: shortRecipient(newest),
  });
}

const WHERE_TO_LOOK =
  'A sheet that was printed after a rotation lists the earlier keys too, each with its name';

/** Says whether a key is mistyped, or is another key. @param others further recipients whose key may be meant */
async function refuseKey(key: BackupKey, recipient: string, ...others: readonly string[]): Promise<never> {
  const group = await findTypo(key, [recipient, ...others]);
  const message =
    group === undefined
      ? `this is another key, unless several of its digits are wrong. ${WHERE_TO_LOOK}`
      : `this key is mistyped: compare its group ${group} with the paper`;
  return fail('malformed', message, { expected: shortRecipient(recipient) });
}
