/**
 * Keeps the token's PIN across restarts. It is sealed to this TPM, firmware and image, together with the terms
 * that the custodians agreed to (settings.ts). The files are on the state disk, so the operator may keep old
 * copies. The TPM's counter makes those useless.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { fail, type Id, Secret } from '#protocol/base';
import { measurementOf } from './measure.ts';
import type { Tpm } from './tpm.ts';

export interface HeldPin {
  readonly pin: Secret<string>;
  readonly terms: Id;
}

export class SealedPin {
  readonly #tpm: Tpm;
  readonly #folder: string;

  constructor(tpm: Tpm, folder: string) {
    this.#tpm = tpm;
    this.#folder = folder;
  }

  /** Call it at each boot, before anything from outside is read. @throws why there is no PIN */
  async open(): Promise<HeldPin> {
    const file = this.#fileOf(this.#tpm.imagePcrs);
    try {
      const [limit = '', ...parts] = readFileSync(file, 'utf8').split(' ');
      const [pub, priv] = parts.map((part) => Buffer.from(part, 'base64'));
      if (pub === undefined || priv === undefined) return fail('malformed', 'the sealed PIN is damaged');
      const opened = await this.#tpm.unseal({ limit: BigInt(limit), public: pub, private: priv });
      const held = {
        terms: opened.toString('hex', 0, 32) as Id,
        pin: new Secret(opened.toString('utf8', 32)),
      };
      opened.fill(0);
      return held;
    } finally {
      await this.#tpm.endUnsealing();
    }
  }

  /** Seals for this image, or for the next one. No seal outlasts the second step of the counter from now. */
  async keep({ pin, terms }: HeldPin, imagePcrs: Uint8Array = this.#tpm.imagePcrs): Promise<void> {
    const secret = Buffer.concat([Buffer.from(terms, 'hex'), Buffer.from(pin.reveal())]);
    const sealed = await this.#tpm.seal(secret, imagePcrs, (await this.#tpm.readCounter()) + 1n);
    secret.fill(0);
    const parts = [sealed.limit, sealed.public.toString('base64'), sealed.private.toString('base64')];
    writeAtomically(this.#fileOf(imagePcrs), parts.join(' '));
  }

  /**
   * Ends all earlier seals, of any image. A new seal is on the disk before each step of the counter, so a power
   * cut loses nothing.
   * @param held undefined to keep no PIN
   */
  async revokeOthers(held: HeldPin | undefined): Promise<void> {
    for (let step = 0; step < 2; step += 1) {
      await (held ? this.keep(held) : this.#tpm.readCounter());
      await this.#tpm.raiseCounter();
    }
    this.#remove(held && this.#fileOf(this.#tpm.imagePcrs));
  }

  #remove(except: string | undefined): void {
    for (const name of readdirSync(this.#folder).filter((one) => one.endsWith('.sealed')))
      if (join(this.#folder, name) !== except) rmSync(join(this.#folder, name));
  }

  #fileOf(imagePcrs: Uint8Array): string {
    return join(this.#folder, `${measurementOf(imagePcrs)}.sealed`);
  }
}
