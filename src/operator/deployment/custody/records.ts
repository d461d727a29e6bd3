/**
 * Stores the changes to a deployment in TPM custody that happen outside of ceremonies. All these files are public.
 *
 *   custody/policy.json                  the sealed policy, if it is not that of the first ceremony
 *   custody/next-policy.json             a policy that waits in the log
 *   custody/left-out.json                the spares that did not get the last upgrade
 *   custody/<token>.firmware.json        the firmware of the token's host, if it is not the enrolled one
 *   custody/<token>.next-firmware.json   a firmware that waits in the log
 *   custody/<token>.drilled.json         the image with which a spare was last drilled
 *   custody/<token>.destroyed.json       a retired host's proof that it destroyed its keys
 */
import { existsSync, globSync, renameSync, rmSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { type CustodyPolicy, type FirmwareChange, firmwareChange } from '#protocol/attestation';
import { jsonText } from '#protocol/base';
import { custodyPolicy } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { type DestroyedToken, destroyedToken } from '../../config.ts';

const POLICY = 'custody/policy.json';
const NEXT_POLICY = 'custody/next-policy.json';
const LEFT_OUT = 'custody/left-out.json';
const firmwareFile = (token: string): string => `custody/${token}.firmware.json`;
const nextFirmwareFile = (token: string): string => `custody/${token}.next-firmware.json`;
const drilledFile = (token: string): string => `custody/${token}.drilled.json`;
const destroyedFile = (token: string): string => `custody/${token}.destroyed.json`;

export class CustodyRecords {
  readonly #at: (path: string) => string;

  /** @param at resolves a path relative to the deployment's folder */
  constructor(at: (path: string) => string) {
    this.#at = at;
  }

  get policy(): CustodyPolicy | undefined {
    return this.#read(POLICY, custodyPolicy);
  }

  get nextPolicy(): CustodyPolicy | undefined {
    return this.#read(NEXT_POLICY, custodyPolicy);
  }

  get destroyed(): DestroyedToken[] {
    return this.#readAll(destroyedFile('*'), destroyedToken);
  }

  get firmwares(): FirmwareChange[] {
    return this.#readAll(firmwareFile('*'), firmwareChange);
  }

  nextFirmwareOf(token: string): FirmwareChange | undefined {
    return this.#read(nextFirmwareFile(token), firmwareChange);
  }

  saveNextFirmware(token: string, change: FirmwareChange): void {
    this.#write(nextFirmwareFile(token), change);
  }

  dropNextFirmware(token: string): void {
    rmSync(this.#at(nextFirmwareFile(token)), { force: true });
  }

  activateNextFirmware(token: string): void {
    renameSync(this.#at(nextFirmwareFile(token)), this.#at(firmwareFile(token)));
  }

  drilledImageOf(token: string): string | undefined {
    return this.#read(drilledFile(token), v.strictObject({ image: v.string() }))?.image;
  }

  saveDrilledImage(token: string, image: string): void {
    this.#write(drilledFile(token), { image });
  }

  /**
   * Returns the spares that missed the last upgrade.
   * @param spares the current spares. Replaced ones are ignored, because they need no upgrade.
   */
  leftOutAmong(spares: readonly string[]): string[] {
    return this.#read(LEFT_OUT, v.array(v.string()))?.filter((name) => spares.includes(name)) ?? [];
  }

  saveLeftOut(spares: readonly string[]): void {
    this.#write(LEFT_OUT, spares);
  }

  savePolicy(policy: CustodyPolicy): void {
    this.#write(POLICY, policy);
  }

  saveNextPolicy(policy: CustodyPolicy): void {
    this.#write(NEXT_POLICY, policy);
  }

  activateNextPolicy(): void {
    renameSync(this.#at(NEXT_POLICY), this.#at(POLICY));
  }

  saveDestroyed(token: string, proof: DestroyedToken): void {
    this.#write(destroyedFile(token), proof);
  }

  #read<T>(file: string, schema: v.Schema<T>): T | undefined {
    return existsSync(this.#at(file)) ? readConfiguration(this.#at(file), schema).value : undefined;
  }

  #readAll<T>(pattern: string, schema: v.Schema<T>): T[] {
    const files = globSync(pattern, { cwd: this.#at('.') }).sort();
    return files.flatMap((file) => this.#read(file, schema) ?? []);
  }

  #write(file: string, value: object): void {
    writeAtomically(this.#at(file), jsonText(value), { isPublic: true });
  }
}
