/**
 * The small file beside a backup that says where its key is kept. It contains no secret, and nobody relies on
 * it: with a wrong one the key does not fit.
 *
 * `holdfast-backup.json` is one JSON object with type, fleet (id), entry (digest of the entry under which the
 * key was deposited), slot (id) and recipient. If the person keeps a 64-digit key instead, it has only type
 * and recipient. `fleetFormat` is 1 if the fleet runs release 0.1. The entry of the fleet to which the
 * key moves cannot name it.
 */
import { fail, type Id, isId, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';

/** The name of the encrypted archive. */
export const ARCHIVE_FILE = 'backup.tar.age';
export const HEADER_FILE = 'holdfast-backup.json';
/** Reports by its first bytes whether a tar stream is compressed with zstd (compress.ts). */
export const isCompressed = (start: Uint8Array): boolean =>
  [0x28, 0xb5, 0x2f, 0xfd].every((byte, i) => start[i] === byte);

const HEADER_TYPE = 'holdfast/backup/v1';

const id = v.custom<Id>(
  (value) => typeof value === 'string' && isId(value),
  'expected 64 lower-case hex digits',
);
/** An age recipient for ML-KEM-768 with X25519, or for X25519 alone (key.ts). */
export const recipient = v.pipe(v.string(), v.regex(/^age1(pq1[a-z0-9]{1952}|[a-z0-9]{58})$/));
export const headerFields = v.strictObject({
  fleet: id,
  entry: id,
  slot: id,
  recipient,
  fleetFormat: v.exactOptional(v.literal(1)),
});
/** The header as a device stores it, with the additional recipient for `age` before 1.3. */
export const deviceHeaderFields = v.strictObject({
  ...headerFields.entries,
  x25519: v.exactOptional(recipient),
});
const type = { type: v.literal(HEADER_TYPE) };
const header = v.union([
  v.strictObject({ ...headerFields.entries, ...type }),
  v.strictObject({ ...type, recipient }),
]);

/** Where the key is deposited, and for whom backups are encrypted. */
export type Deposit = v.Output<typeof headerFields>;
export type BackupHeader = Deposit | Pick<Deposit, 'recipient'>;

/** Returns the header of a new backup. @throws `configuration` if this device does not know the recipient */
export function headerFor(
  { x25519, ...header }: BackupHeader & { readonly x25519?: string },
  forX25519 = false,
): BackupHeader {
  if (!forX25519 || !isHybrid(header.recipient)) return header;
  return x25519 === undefined
    ? fail(
        'configuration',
        'this device does not know your X25519 recipient yet: check or restore a backup here first',
      )
    : { ...header, recipient: x25519 };
}

export const isHybrid = (recipient: string): boolean => recipient.startsWith('age1pq1');

export function serializeHeader(value: BackupHeader): string {
  return jsonText({ type: HEADER_TYPE, ...value });
}

/**
 * Parses a backup's header file.
 * @throws `malformed`
 */
export function parseHeader(text: string): BackupHeader {
  const { type: _, ...rest } = v.decodeJson(header, v.parseJson(text, HEADER_FILE), HEADER_FILE);
  return rest;
}
