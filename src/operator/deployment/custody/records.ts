/**
 * What has happened to a deployment in TPM custody outside of ceremonies. All of it is public.
 *
 *   custody/policy.json              the sealed policy, if it is not that of the first ceremony
 *   custody/next-policy.json         one that waits in the log
 *   custody/<token>.destroyed.json   the proof of a host that has retired
 */
import { existsSync, globSync, renameSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import type { CustodyPolicy } from '#protocol/attestation';
import { jsonText } from '#protocol/base';
import { custodyPolicy } from '#protocol/formats';
import { type DestroyedToken, destroyedToken } from '../../config.ts';

const POLICY = 'custody/policy.json';
const NEXT_POLICY = 'custody/next-policy.json';
const destroyedFile = (token: string): string => `custody/${token}.destroyed.json`;

export class CustodyRecords {
  readonly #at: (path: string) => string;

  /** @param at makes a path of the deployment absolute */
  constructor(at: (path: string) => string) {
    this.#at = at;
  }

  get policy(): CustodyPolicy | undefined {
    return this.#readPolicy(POLICY);
  }

  get nextPolicy(): CustodyPolicy | undefined {
    return this.#readPolicy(NEXT_POLICY);
  }

  get destroyed(): DestroyedToken[] {
    return globSync(destroyedFile('*'), { cwd: this.#at('.') })
      .sort()
      .map((file) => readConfiguration(this.#at(file), destroyedToken).value);
  }

  saveAdopted(policy: CustodyPolicy): void {
    this.#write(POLICY, policy);
  }

  saveNextPolicy(policy: CustodyPolicy): void {
    this.#write(NEXT_POLICY, policy);
  }

  putNextPolicyInForce(): void {
    renameSync(this.#at(NEXT_POLICY), this.#at(POLICY));
  }

  saveDestroyed(token: string, proof: DestroyedToken): void {
    this.#write(destroyedFile(token), proof);
  }

  #readPolicy(file: string): CustodyPolicy | undefined {
    return existsSync(this.#at(file)) ? readConfiguration(this.#at(file), custodyPolicy).value : undefined;
  }

  #write(file: string, value: object): void {
    writeAtomically(this.#at(file), jsonText(value), { isPublic: true });
  }
}
