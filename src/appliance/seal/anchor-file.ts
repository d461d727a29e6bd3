/**
 * Stores the rollback anchor in a file that is bound to its own TPM counter. The anchor is not secret, so an HMAC
 * under a sealed key is enough. The file has three space-separated fields: the HMAC, the highest counter value at
 * which the file is valid (`limit`), and the anchor as JSON.
 */
import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import type { AnchorPart } from '../custody/split.ts';
import type { Tpm } from '../tpm/tpm.ts';
import { copiesOf, readCopy, writeMirrored } from './mirrored-file.ts';

const macOf = (key: string, text: string): string => createHmac('sha256', key).update(text).digest('hex');

export class AnchorFile {
  readonly #tpm: Tpm;
  readonly #file: string;

  constructor(tpm: Tpm, folder: string) {
    this.#tpm = tpm;
    this.#file = join(folder, 'anchor');
  }

  /**
   * @returns undefined if both copies are stale, damaged or gone
   * @throws if the TPM or the disk fails. The error may be temporary, and treating the anchor as stale would cost
   *   the host a counter reset.
   */
  async read(key: string): Promise<AnchorPart | undefined> {
    const counter = await this.#tpm.readCounter('anchor');
    let failure: unknown;
    for (const file of copiesOf(this.#file))
      try {
        const [mac, limit = '', json = ''] = readCopy(file).split(' ');
        if (mac === macOf(key, `${limit} ${json}`) && counter <= BigInt(limit)) return JSON.parse(json);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') failure = error;
      }
    if (failure !== undefined) throw failure;
    return undefined;
  }

  /**
   * Writes the anchor, and raises the TPM's counter, which invalidates the previous file. An interrupted write may
   * have left a file with the same limit as the new one. Only a second call invalidates that.
   */
  async write(key: string, anchor: AnchorPart): Promise<void> {
    const limit = (await this.#tpm.readCounter('anchor')) + 1n;
    const body = `${limit} ${JSON.stringify(anchor)}`;
    const text = `${macOf(key, body)} ${body}`;
    writeMirrored(this.#file, [text, text]);
    await this.#tpm.raiseCounter('anchor', limit);
  }
}
