/**
 * Recovery contacts (docs/spec/protocol.md, "Recovery contacts"). Each contact keeps a code, from which a key pair
 * is derived. The OPRF input of the slot is a random point, shared among the contacts (oprf/sharing.ts). Each share
 * is encrypted to its contact's public key, so the owner can share a new input without issuing new codes.
 *
 *   credential = 33 ephemeral key | 5 x 50 box | attachment (attachment.ts)
 *   box        = encrypted (u8 needed | 33 share), or random bytes where there is no contact
 *   data       = u8 needed | u8 count | count x (text name | 33 public key) | zeros up to 512 bytes
 *
 * The length is always the same, so nodes learn neither how many contacts there are nor how many must help.
 */
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, type Id, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import { POINT } from '../oprf/element.ts';
import { decodePoint, encodePoint, GENERATOR, multiply, xCoordinate } from '../oprf/point.ts';
import { encodeScalar, randomScalar, SCALAR_SEED_BYTES, scalarFromSeed } from '../oprf/scalar.ts';
import { combineElements, split } from '../oprf/sharing.ts';
import { point, Reader, struct, text, u8 } from '../statements/field.ts';
import { decryptOnce, encryptOnce, openAttachment, sealAttachment } from './attachment.ts';
import { findCodes, readRecoveryCode } from './recovery-code.ts';
import type { Registration } from './registration.ts';

const CONTACTS_MAX = 5;
const NAME_BYTES_MAX = 64;
const BOX_BYTES = 1 + POINT + 16;
const LIST_AT = POINT + CONTACTS_MAX * BOX_BYTES;
const LIST_BYTES = 512;

const contact = struct({ name: text(NAME_BYTES_MAX), publicKey: point });

export interface ContactList {
  /** How many contacts' codes a recovery needs. */
  readonly needed: number;
  readonly contacts: readonly { readonly name: string; readonly publicKey: Uint8Array }[];
}

/**
 * Returns the codes in a message. If there are none, it returns the text after the last slash, so that the
 * error names the typo in a link's code.
 */
function codesIn(message: string): readonly string[] {
  const codes = findCodes(message);
  return codes.length > 0 ? codes : [message.slice(message.lastIndexOf('/') + 1)];
}

/** @throws `malformed` if it is mistyped */
function scalarOf(code: string): bigint {
  const input = readRecoveryCode(code, 'contact’s code');
  return scalarFromSeed(
    hkdf(sha256, input.reveal(), undefined, utf8('holdfast/v1/contact'), SCALAR_SEED_BYTES),
  );
}

/** @throws `malformed` if the code is mistyped */
export const contactKeyOf = (code: string): Uint8Array => encodePoint(multiply(GENERATOR, scalarOf(code)));

function boxKey(scalar: bigint, other: Uint8Array, ephemeralKey: Uint8Array): Uint8Array {
  const shared = xCoordinate(multiply(decodePoint(other), scalar));
  return hkdf(sha256, shared, ephemeralKey, utf8('holdfast/v1/contact-share'), 32);
}

/** @throws `malformed` for a bad name; `not-allowed` for too many contacts, or too few to help */
export function checkContacts({ needed, contacts }: ContactList): void {
  if (contacts.some(({ name }) => name.trim() === '' || utf8(name).length > NAME_BYTES_MAX))
    fail('malformed', `a contact needs a name of at most ${NAME_BYTES_MAX} bytes`);
  if (contacts.length > CONTACTS_MAX)
    fail('not-allowed', `an account has at most ${CONTACTS_MAX} contacts: remove one first`);
  if (!Number.isInteger(needed) || needed < 1 || needed > contacts.length)
    fail(
      'not-allowed',
      `${needed} of ${contacts.length} contacts cannot be needed: name a number that can help`,
    );
}

/** @returns a new OPRF input, and the credential from which enough contacts get it */
export function dealToContacts(
  backupKey: Secret<Uint8Array>,
  slot: Id,
  list: ContactList,
  random: Random,
): { readonly input: Secret<Uint8Array>; readonly credential: Uint8Array } {
  checkContacts(list);
  const { needed, contacts } = list;
  const scalar = randomScalar(random);
  const ephemeral = randomScalar(random);
  const ephemeralKey = encodePoint(multiply(GENERATOR, ephemeral));
  const { publicShares } = split(new Secret(encodeScalar(scalar)), needed, CONTACTS_MAX, random);
  const boxes = publicShares.map((share, i) => {
    const to = contacts[i]?.publicKey;
    if (to === undefined) return random(BOX_BYTES);
    return encryptOnce(boxKey(ephemeral, to, ephemeralKey), slot, concatBytes(u8.write(needed), share));
  });
  const data = concatBytes(
    Uint8Array.of(needed, contacts.length),
    ...contacts.map((other) => contact.write(other)),
  );
  return {
    input: new Secret(encodePoint(multiply(GENERATOR, scalar))),
    credential: concatBytes(
      ephemeralKey,
      ...boxes,
      sealAttachment([backupKey], slot, data, LIST_BYTES, random),
    ),
  };
}

/** @returns undefined if none of these backup keys opens the list */
export function openContactList(
  backupKeys: readonly Secret<Uint8Array>[],
  { slot, core }: Registration,
): ContactList | undefined {
  const data = openAttachment(backupKeys, slot, core.credential.subarray(LIST_AT));
  if (data === undefined) return undefined;
  const from = new Reader(data);
  return { needed: u8.read(from), contacts: Array.from({ length: u8.read(from) }, () => contact.read(from)) };
}

/**
 * Combines the shares that these codes open. Codes for other accounts, and codes of removed contacts, decrypt no
 * share.
 * @returns how many contacts the codes are from, how many are needed (at least), and the OPRF input if there are
 *   enough codes
 * @throws `malformed` if a code is mistyped
 */
export function combineContacts(
  codes: readonly string[],
  { slot, core: { credential } }: Registration,
): { readonly accepted: number; readonly needed: number; readonly input?: Secret<Uint8Array> } {
  const from = new Reader(credential);
  const ephemeralKey = point.read(from);
  const keys = codes.flatMap(codesIn).map((code) => boxKey(scalarOf(code), ephemeralKey, ephemeralKey));
  const opened = Array.from({ length: CONTACTS_MAX }, () => from.take(BOX_BYTES)).flatMap((box, i) => {
    const [plain] = keys.flatMap((key) => decryptOnce(key, slot, box) ?? []);
    return plain === undefined
      ? []
      : { index: i + 1, needed: plain[0] as number, element: plain.subarray(1) };
  });
  const counts = { accepted: opened.length, needed: opened[0]?.needed ?? 1 };
  return counts.accepted < counts.needed ? counts : { ...counts, input: new Secret(combineElements(opened)) };
}
