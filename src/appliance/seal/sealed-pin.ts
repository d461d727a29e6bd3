/**
 * Keeps the token's PIN across restarts, sealed to this TPM, firmware and image (docs/spec/seals.md). The files are
 * on the state disk, so the operator may keep old copies. Raising a TPM counter invalidates those.
 * The agent tries each TPM operation three times. It reads a counter before each attempt to raise it, because a
 * command that timed out may have run. It creates a counter only if the TPM does not list that NV index, or twice
 * shows another kind of index there.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { firmwareId } from '#protocol/attestation';
import type { Id } from '#protocol/base';
import { type BootTarget, pcrsOf } from '../firmware/boot.ts';
import { measurementOf } from '../image/measure.ts';
import type { Tpm } from '../tpm/tpm.ts';
import { copiesOf, readCopy, writeMirrored } from './mirrored-file.ts';
import { whyNoneOpens } from './problem.ts';
import { decryptSeal, encodeSeal, type HeldPin, type Label, parseSeal } from './seal-file.ts';

export interface OpenedPin extends HeldPin {
  /** Whether the change that wrote this seal was finished, so that no seal with other content opens. */
  readonly isCommitted: boolean;
  /** Whether both of its copies open. */
  readonly isMirrored: boolean;
}

/** A PIN, and the combinations of firmware and image that may unseal it. */
export interface Sealing {
  readonly held: HeldPin;
  readonly targets: readonly BootTarget[];
}

interface Copy {
  readonly held: HeldPin;
  readonly limit: bigint;
}

const SEAL_FILE = /\.sealed(\.mirror)?$/;
const COMMIT_FILE = 'committed';

export class SealedPin {
  readonly #tpm: Tpm;
  readonly #folder: string;

  constructor(tpm: Tpm, folder: string) {
    this.#tpm = tpm;
    this.#folder = folder;
  }

  /** The labels of all seals on the disk. Undefined for a seal of release 0.4, and for an unreadable one. */
  get labels(): (Label | undefined)[] {
    return this.#files().map(labelOf);
  }

  /**
   * Unseals the PIN. Call it at each boot, before reading any outside input. @throws the reason if no seal opens
   */
  async open(): Promise<OpenedPin> {
    let copies: [Copy, ...Copy[]];
    try {
      copies = await this.#openCopies();
    } finally {
      await this.#tpm.endUnsealing();
    }
    const [newest, ...others] = copies;
    const isMirrored = others.some(({ limit }) => limit === newest.limit);
    const isCommitted = this.#isMarked(newest) && (await this.#tpm.readCounter('secrets')) === newest.limit;
    return { ...newest.held, isCommitted, isMirrored };
  }

  /** Seals for this image, or for the next one. All other seals stay valid. */
  async keep(held: HeldPin, imagePcrs?: Uint8Array, programs?: readonly Id[]): Promise<void> {
    const { boot } = this.#tpm;
    await this.#write({ held, targets: [imagePcrs ? { ...boot, imagePcrs, programs } : boot] });
  }

  /** Invalidates all earlier seals, of any image. @param held undefined to keep no PIN */
  revokeOthers(held: HeldPin | undefined): Promise<void> {
    const sealing = held && { held, targets: [this.#tpm.boot] };
    return this.replace(sealing, sealing);
  }

  /**
   * Invalidates all seals but those of `next`. That takes two increments of the TPM's counter, because an
   * interrupted change may have left a seal that survives one. The first step reseals `current`, which invalidates
   * its commit mark before any seal of `next` exists. A boot in between therefore sees that a change is unfinished.
   */
  async replace(current: Sealing | undefined, next: Sealing | undefined): Promise<void> {
    // Throws if a target's PCRs cannot be predicted. Check that before any write, because a boot could never finish
    // such a change.
    for (const target of next?.targets ?? []) pcrsOf(target);
    await this.#tpm.raiseCounter('secrets', await this.#write(current));
    const limit = await this.#write(next);
    await this.#tpm.raiseCounter('secrets', limit);

    const mark = next && this.#markOf({ held: next.held, limit });
    if (mark !== undefined) writeAtomically(join(this.#folder, COMMIT_FILE), mark);
    const kept = next?.targets.flatMap((target) => copiesOf(this.#fileOf(target, next))) ?? [];
    for (const file of this.#files()) if (!kept.includes(file)) rmSync(file);
  }

  /** @returns the running image's seals that open, newest first */
  async #openCopies(): Promise<[Copy, ...Copy[]]> {
    const { boot } = this.#tpm;
    const files = this.#files(measurementOf(boot.imagePcrs));
    const copies: Copy[] = [];
    const errors: unknown[] = [];
    for (const file of files)
      try {
        const seal = parseSeal(readCopy(file));
        copies.push({ limit: seal.limit, held: decryptSeal(seal, await this.#tpm.unseal(seal)) });
      } catch (error) {
        errors.push(error);
      }
    const [newest, ...others] = copies.sort((a, b) => Number(b.limit - a.limit));
    if (newest !== undefined) return [newest, ...others];
    throw whyNoneOpens(
      errors,
      files.flatMap((file) => labelOf(file) ?? []),
      boot,
    );
  }

  /** @returns the highest counter value at which the new seals open, which is one above the current value */
  async #write(sealing: Sealing | undefined): Promise<bigint> {
    const limit = (await this.#tpm.readCounter('secrets')) + 1n;
    if (sealing === undefined) return limit;
    // Seal for the running firmware and image first. After a failed change, their only valid seal may be in the
    // file that another target is about to overwrite.
    const running = sealing.targets.filter((target) => pcrsOf(target).equals(pcrsOf(this.#tpm.boot)));
    for (const target of new Set([...running, ...sealing.targets])) {
      // Seal each copy separately, so that one error on the TPM's bus cannot corrupt both.
      const seal = (): Promise<string> => this.#seal(sealing.held, target, limit);
      writeMirrored(this.#fileOf(target, sealing), [await seal(), await seal()]);
    }
    return limit;
  }

  async #seal(held: HeldPin, target: BootTarget, limit: bigint): Promise<string> {
    const { boot } = this.#tpm;
    const { firmware } = target;
    const events = firmwareId(firmware) === firmwareId(boot.firmware) ? boot.events : [];
    const key = randomBytes(32);
    const sealed = await this.#tpm.seal(key, pcrsOf(target), limit);
    return encodeSeal(held, key, sealed, { isCustody: held.sealedFor === 'custody', firmware, events });
  }

  /**
   * The commit mark: an HMAC under the key that only this image gets. A boot with a marked state does not raise the
   * counter. So if the operator could mark a forged state, they could boot it and still keep the real one valid.
   */
  #markOf({ held, limit }: Copy): string | undefined {
    const { imageKey } = this.#tpm;
    return (
      imageKey &&
      createHmac('sha256', imageKey).update(`committed ${limit} ${held.pin.reveal()}`).digest('hex')
    );
  }

  #isMarked(copy: Copy): boolean {
    try {
      return readFileSync(join(this.#folder, COMMIT_FILE), 'utf8') === this.#markOf(copy);
    } catch {
      // Treat an unreadable mark as missing, because committing again is always safe.
      return false;
    }
  }

  /** Returns the path of a target's seal. An image's first seal has the file name that release 0.4 reads. */
  #fileOf(target: BootTarget, { targets }: Sealing): string {
    const image = measurementOf(target.imagePcrs);
    const isFirst = target === targets.find(({ imagePcrs }) => measurementOf(imagePcrs) === image);
    return join(this.#folder, isFirst ? `${image}.sealed` : `${image}.next-firmware.sealed`);
  }

  #files(image = ''): string[] {
    return readdirSync(this.#folder)
      .filter((name) => name.startsWith(image) && SEAL_FILE.test(name))
      .map((name) => join(this.#folder, name));
  }
}

function labelOf(file: string): Label | undefined {
  try {
    return parseSeal(readCopy(file)).label;
  } catch {
    return undefined;
  }
}
