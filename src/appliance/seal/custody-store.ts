/**
 * Stores the state of TPM custody in two parts, the secrets and the rollback anchor, so that daily writes never
 * touch the PIN (docs/spec/seals.md).
 */
import { randomBytes } from 'node:crypto';
import { fail, Secret } from '#protocol/base';
import { decodeState, encodeState } from '../custody/origin.ts';
import { anchorPartOf, joinParts, type SecretsPart, secretsPartOf } from '../custody/split.ts';
import { type CustodyState, readersOf } from '../custody/state.ts';
import type { Tpm } from '../tpm/tpm.ts';
import { AnchorFile } from './anchor-file.ts';
import { type OpenedPin, SealedPin, type Sealing } from './sealed-pin.ts';

export class CustodyStore {
  readonly #tpm: Tpm;
  readonly #seal: SealedPin;
  readonly #anchorFile: AnchorFile;
  #secrets: SecretsPart | undefined;
  /** For each part: whether both copies are known to be intact, and all other versions are known to be invalid. */
  readonly #isSound = { secrets: false, anchor: false };

  constructor(tpm: Tpm, folder: string) {
    this.#tpm = tpm;
    this.#seal = new SealedPin(tpm, folder);
    this.#anchorFile = new AnchorFile(tpm, folder);
  }

  /** @param onUnmended gets the error if a damaged copy cannot be rewritten. The next `save` tries again. */
  async load(
    { pin, isCommitted, isMirrored }: OpenedPin,
    onUnmended: (error: Error) => void,
  ): Promise<CustodyState> {
    // Without the image's key, the state's HMAC cannot be checked or renewed. The next write would then drop the
    // HMAC, and the state would lose `isOwn` for good.
    const imageKey = this.#tpm.imageKey ?? fail('system', 'the TPM did not give this image its key');
    const secrets: SecretsPart = decodeState(pin.reveal(), imageKey);
    const fresh =
      secrets.anchorKey === undefined ? undefined : await this.#anchorFile.read(secrets.anchorKey);
    this.#secrets = secrets;
    this.#isSound.secrets = true;
    if (!isCommitted) await this.#writeSecrets(secrets);
    else if (!isMirrored) await this.#writeSecrets(secrets).catch(onUnmended);
    return joinParts(secrets, fresh);
  }

  /**
   * Resolves when `next` is the only state that can be unsealed. Call it for an unchanged state too: an earlier
   * save may have failed midway, and left a seal that must be invalidated.
   */
  async save(current: CustodyState | undefined, next: CustodyState): Promise<void> {
    if (next === current && this.#isSound.secrets) return;
    const oldKey = this.#secrets?.anchorKey;
    const isCounted = next.counters !== current?.counters;
    // First invalidate all other anchor files. Otherwise the operator could hide a valid one at the boot, and put
    // it back once this change has sealed the secrets, to return to an earlier state.
    if (isCounted && current && oldKey && !this.#isSound.anchor) await this.#writeAnchor(oldKey, current);

    const secrets = secretsPartOf(next, this.#secrets, randomBytes(32).toHex());
    const { anchorKey } = secrets;
    // The order matters if the power fails. With a new key, write the anchor first, so that the sealed key always
    // has its file. Otherwise write the secrets first, so that the anchor never exceeds the sealed ceiling.
    if (anchorKey && anchorKey !== oldKey) await this.#writeAnchor(anchorKey, next);
    if (secrets !== this.#secrets || !this.#isSound.secrets) await this.#writeSecrets(secrets);
    if (anchorKey && anchorKey === oldKey && isCounted) await this.#writeAnchor(anchorKey, next);
  }

  async #writeAnchor(key: string, state: CustodyState): Promise<void> {
    const steps = this.#isSound.anchor ? 1 : 2;
    this.#isSound.anchor = false;
    for (let step = 0; step < steps; step += 1) await this.#anchorFile.write(key, anchorPartOf(state));
    this.#isSound.anchor = true;
  }

  async #writeSecrets(next: SecretsPart): Promise<void> {
    this.#isSound.secrets = false;
    await this.#seal.replace(this.#sealingOf(this.#secrets ?? next), this.#sealingOf(next));
    this.#secrets = next;
    this.#isSound.secrets = true;
  }

  #sealingOf(secrets: SecretsPart): Sealing {
    const pin = new Secret(encodeState(secrets, this.#tpm.imageKey));
    return { held: { pin, sealedFor: 'custody' }, targets: readersOf(secrets, this.#tpm.boot) };
  }
}
