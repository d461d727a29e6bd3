/**
 * Keeps the token's PIN across restarts. It is sealed to this TPM, firmware and image, together with the terms
 * that the custodians agreed to (settings.ts). The files are on the state disk, so the operator may keep old
 * copies. The TPM's counter makes those useless.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { fail, type Id, Secret } from '#protocol/base';
import { measurementOf } from './measure.ts';
import type { Tpm } from './tpm.ts';

export interface HeldPin {
  readonly pin: Secret<string>;
  /** With `custody`, `pin` is the whole state of custody.ts. */
  readonly terms: Id | 'custody';
}

/** A TPM seals 128 bytes at most. So it seals a key, which encrypts one text only. */
const [CIPHER, NONCE] = ['aes-256-gcm', Buffer.alloc(12)] as const;

export class SealedPin {
  readonly #tpm: Tpm;
  readonly #folder: string;
  /** Whether no seal is left that outlasts the next step of the counter. */
  #isRevoked = false;

  constructor(tpm: Tpm, folder: string) {
    this.#tpm = tpm;
    this.#folder = folder;
  }

  /** Call it at each boot, before anything from outside is read. @throws why there is no PIN */
  async open(): Promise<HeldPin> {
    const file = this.#fileOf(this.#tpm.imagePcrs);
    try {
      const [limit = '', ...parts] = readFileSync(file, 'utf8').split(' ');
      const [pub, priv, text, tag] = parts.map((part) => Buffer.from(part, 'base64'));
      if (!(pub && priv && text && tag)) return fail('malformed', 'the sealed PIN is damaged');
      const key = await this.#tpm.unseal({ limit: BigInt(limit), public: pub, private: priv });
      const cipher = createDecipheriv(CIPHER, key, NONCE, { authTagLength: 16 }).setAuthTag(tag);
      const [terms, pin] = JSON.parse(String(Buffer.concat([cipher.update(text), cipher.final()])));
      return { terms, pin: new Secret(pin) };
    } finally {
      await this.#tpm.endUnsealing();
    }
  }

  /** Seals for this image, or for the next one. No seal outlasts the second step of the counter from now. */
  async keep({ pin, terms }: HeldPin, imagePcrs: Uint8Array = this.#tpm.imagePcrs): Promise<void> {
    this.#isRevoked = false;
    const key = randomBytes(32);
    const cipher = createCipheriv(CIPHER, key, NONCE);
    const text = Buffer.concat([cipher.update(JSON.stringify([terms, pin.reveal()])), cipher.final()]);
    const sealed = await this.#tpm.seal(key, imagePcrs, (await this.#tpm.readCounter()) + 1n);
    const parts = [sealed.public, sealed.private, text, cipher.getAuthTag()].map((one) =>
      one.toString('base64'),
    );
    writeAtomically(this.#fileOf(imagePcrs), [sealed.limit, ...parts].join(' '));
  }

  /**
   * Ends all earlier seals, of any image. A new seal is on the disk before each step of the counter, so a power
   * cut loses nothing.
   * @param held undefined to keep no PIN
   * @param images the PCRs of the images that keep it
   */
  async revokeOthers(
    held: HeldPin | undefined,
    images: readonly Uint8Array[] = [this.#tpm.imagePcrs],
  ): Promise<void> {
    for (let steps = this.#isRevoked ? 1 : 2; steps > 0; steps -= 1) {
      for (const image of images) await (held ? this.keep(held, image) : this.#tpm.readCounter());
      await this.#tpm.raiseCounter();
    }
    this.#isRevoked = true;
    const kept = held ? images.map((image) => this.#fileOf(image)) : [];
    for (const name of readdirSync(this.#folder).filter((one) => one.endsWith('.sealed')))
      if (!kept.includes(join(this.#folder, name))) rmSync(join(this.#folder, name));
  }

  #fileOf(imagePcrs: Uint8Array): string {
    return join(this.#folder, `${measurementOf(imagePcrs)}.sealed`);
  }
}
