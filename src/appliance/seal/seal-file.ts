/**
 * Encodes and parses a seal file, without I/O. Its fields are separated by spaces: `limit` (a TPM counter value, in
 * decimal), then TPM2B_PUBLIC, TPM2B_PRIVATE, ciphertext, tag and label in base64. Release 0.4 writes and reads
 * only the first five.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { firmwareDigests } from '#protocol/attestation';
import { fail, type Id, parseJsonText, Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { tryVerify } from '#protocol/statements';
import { firmwareEvents } from '../firmware/boot.ts';
import type { Sealed } from '../tpm/tpm.ts';

export interface HeldPin {
  readonly pin: Secret<string>;
  /**
   * The digest of the policy that custodians agreed to. If it is `custody`, `pin` holds the encoded custody state.
   */
  readonly sealedFor: Id | 'custody';
}

/** The label is not authenticated. It only helps to tell an honest operator why a seal does not open. */
const labelSchema = v.object({ isCustody: v.boolean(), firmware: firmwareDigests, events: firmwareEvents });
export type Label = v.Output<typeof labelSchema>;

export interface SealFile extends Sealed {
  readonly ciphertext: Buffer;
  readonly tag: Buffer;
  readonly label: Label | undefined;
}

/**
 * A TPM seals at most 128 bytes, so it seals a key. Each key encrypts only one message, so the nonce can be fixed.
 */
const CIPHER = 'aes-256-gcm';
const NONCE = Buffer.alloc(12);
const DAMAGED = 'the seal is damaged';

/** @param sealed the key, as the TPM has sealed it */
export function encodeSeal({ pin, sealedFor }: HeldPin, key: Buffer, sealed: Sealed, label: Label): string {
  const cipher = createCipheriv(CIPHER, key, NONCE);
  const ciphertext = Buffer.concat([
    cipher.update(JSON.stringify([sealedFor, pin.reveal()])),
    cipher.final(),
  ]);
  const fields = [
    sealed.public,
    sealed.private,
    ciphertext,
    cipher.getAuthTag(),
    Buffer.from(JSON.stringify(label)),
  ];
  return [sealed.limit, ...fields.map((field) => field.toBase64())].join(' ');
}

/** @throws `malformed` */
export function parseSeal(text: string): SealFile {
  const [limit = '', ...fields] = text.split(' ');
  const [publicArea, privateArea, ciphertext, tag, json] = fields.map((field) =>
    Buffer.from(field, 'base64'),
  );
  if (!(/^\d+$/.test(limit) && publicArea && privateArea && ciphertext && tag))
    return fail('malformed', DAMAGED);
  const label =
    json && tryVerify(() => v.decodeJson(labelSchema, parseJsonText(String(json), 'a label'), 'a label'));
  return { limit: BigInt(limit), public: publicArea, private: privateArea, ciphertext, tag, label };
}

/** @throws `malformed` */
export function decryptSeal({ ciphertext, tag }: SealFile, key: Buffer): HeldPin {
  try {
    const cipher = createDecipheriv(CIPHER, key, NONCE, { authTagLength: 16 }).setAuthTag(tag);
    const [sealedFor, pin] = JSON.parse(String(Buffer.concat([cipher.update(ciphertext), cipher.final()])));
    return { sealedFor, pin: new Secret(pin) };
  } catch {
    // Leave out the original error, because a JSON parser's message can quote the secret.
    return fail('malformed', DAMAGED);
  }
}
