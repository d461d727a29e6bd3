/**
 * The TPM of an appliance, through tpm2-tools. Section numbers are those of the TPM 2.0 Library. Every key has
 * `noda`: otherwise a few power cuts lock the TPM out.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '#platform/system';
import { BOOT_PCR, FIRMWARE_PCRS, IMAGE_PCRS, SHA256_DIGEST_SIZE } from '#protocol/attestation';
import { fail } from '#protocol/base';
import { type Boot, bootOf } from '../firmware/boot.ts';
import { Unopened } from '../seal/problem.ts';
import { readEndorsement, type TpmCertificates } from './certificates.ts';
import {
  algorithmOfCredential,
  COUNTER_BYTES,
  COUNTERS,
  type Counter,
  counterName,
  parseAttestationKey,
  parseSignature,
  policyCounter,
  policyPcr,
  uint64,
  ZERO_DIGEST,
} from './objects.ts';
import { hasResponseCode, nvHandle, nvIndices, type Tpm2 } from './tools.ts';

export interface Sealed {
  /** The highest value of the TPM's counter at which this object can be unsealed. */
  readonly limit: bigint;
  readonly public: Buffer;
  readonly private: Buffer;
}

const QUOTED = [...FIRMWARE_PCRS, ...IMAGE_PCRS];
/**
 * Seals demand that this PCR is zero, and the agent extends it after unsealing. So no program can unseal later in
 * the same boot.
 */
const ONCE_PCR = 15;
const POLICY_PCRS = [...QUOTED, ONCE_PCR];
/** The PCRs that the firmware must not extend. */
export const AGENT_PCRS = [...IMAGE_PCRS.filter((pcr) => pcr !== BOOT_PCR), ONCE_PCR];
const bank = (pcrs: readonly number[]): string => `sha256:${pcrs.join(',')}`;

const COUNTER_ATTRIBUTES = 'nt=counter|authread|authwrite|no_da';
const FIXED = 'fixedtpm|fixedparent|noda';
const KEY = `${FIXED}|sensitivedataorigin|userwithauth|restricted`;

/** Real TPMs time out now and then, and an unsealing fails if any PCR changes meanwhile. */
const TRIES = 3;

/**
 * Returns the digest of a policy that is satisfied while the quoted PCRs have these values, until `endUnsealing`.
 */
const policyOf = (pcrs: Uint8Array): Buffer => policyPcr(POLICY_PCRS, Buffer.concat([pcrs, ZERO_DIGEST]));

/** Turns the TPM's final refusals into `Unopened`, which is not retried. Other errors may be temporary. */
function explainUnsealing(error: unknown): never {
  if (hasResponseCode(error, 'TPM_RC_POLICY')) throw new Unopened('old-disk', 'the TPM has ended this seal');
  if (hasResponseCode(error, 'TPM_RC_POLICY_FAIL'))
    throw new Unopened('other-firmware', 'a policy check failed: the PCRs differ from those of the seal');
  if (hasResponseCode(error, 'TPM_RC_INTEGRITY'))
    throw new Unopened('damaged', 'the seal is damaged, or is of another TPM, or this TPM was cleared');
  throw error;
}

export class Tpm {
  readonly #folder: string;
  readonly #tpm2: Tpm2;
  readonly #inTurn = oneAtATime();
  /** The algorithms whose endorsement key has been derived. Cached, because a TPM may take a minute for each. */
  readonly #endorsementKeys = new Set<string>();
  /** The counters whose Name was checked in this boot. */
  readonly #counters = new Set<Counter>();
  #hasEndedUnsealing = false;
  readonly #eventLog: Buffer | undefined;
  #boot: Boot | undefined;
  /** A secret that this TPM gives only to this image, once in a boot. `endUnsealing` fetches it. */
  imageKey: Buffer | undefined;

  private constructor(folder: string, tpm2: Tpm2, eventLog: Buffer | undefined) {
    this.#eventLog = eventLog;
    this.#folder = folder;
    this.#tpm2 = tpm2;
  }

  /**
   * Creates the attestation and storage keys. Both are primary keys, so the TPM derives the same ones at each boot.
   * @param folder a private folder on an in-memory file system
   */
  static async open(folder: string, tpm2: Tpm2, eventLog?: Buffer): Promise<Tpm> {
    const tpm = new Tpm(folder, tpm2, eventLog);
    await tpm.#retrying(async () => {
      await tpm.#run(`createprimary -C e -G ecc256:ecdsa-sha256:null -a ${KEY}|sign -c ak -o ak.pub`);
      await tpm.#run(`createprimary -C o -G ecc256:null:aes128cfb -a ${KEY}|decrypt -c parent`);
      await tpm.#run(`pcrread ${bank(QUOTED)} -o pcrs`);
    });
    if (tpm.pcrs.length !== SHA256_DIGEST_SIZE * QUOTED.length)
      fail('configuration', 'the TPM has no bank of SHA-256');
    return tpm;
  }

  /** The values of the quoted PCRs. */
  get pcrs(): Buffer {
    return this.#read('pcrs');
  }

  get boot(): Boot {
    this.#boot ??= bootOf(this.pcrs, this.#eventLog);
    return this.#boot;
  }

  /** The attestation key's public point, as x || y. */
  get attestationKey(): Buffer {
    return parseAttestationKey(this.#read('ak.pub'));
  }

  quote(digest: Buffer): Promise<{ attest: Buffer; signature: Buffer }> {
    return this.#inTurn(async () => {
      await this.#run(`quote -c ak -l ${bank(QUOTED)} -q ${digest.toHex()} -m attest -s signature`);
      return { attest: this.#read('attest'), signature: parseSignature(this.#read('signature')) };
    });
  }

  certificates(): Promise<TpmCertificates> {
    return this.#retrying(() => readEndorsement(this.#tpm2));
  }

  /** Decrypts a challenge, which needs both the endorsement key and the attestation key (part 1, section 24). */
  activate(credential: Uint8Array): Promise<Buffer> {
    return this.#inTurn(async () => {
      const algorithm = algorithmOfCredential(credential);
      if (!this.#endorsementKeys.has(algorithm))
        await this.#run(`createek -G ${algorithm} -c ek-${algorithm}`);
      this.#endorsementKeys.add(algorithm);
      this.#write('credential', credential);
      await this.#inSession('policy', async () => {
        await this.#run('policysecret -S session -c e');
        await this.#run(
          `activatecredential -c ak -C ek-${algorithm} -i credential -o answer -P session:session`,
        );
      });
      return this.#read('answer');
    });
  }

  /**
   * Reads a counter, and creates it if it is missing. A recreated counter never starts below an earlier one's
   * value.
   */
  readCounter(counter: Counter): Promise<bigint> {
    return this.#retrying(() => this.#readCounter(counter));
  }

  /**
   * Increments the counter to `value`. A command that timed out may still have run, so each try reads the counter
   * first.
   */
  raiseCounter(counter: Counter, value: bigint): Promise<void> {
    return this.#retrying(async () => {
      const found = await this.#readCounter(counter);
      if (found === value) return;
      if (found !== value - 1n) fail('system', "the TPM's counter has another value than a moment ago");
      await this.#run(`nvincrement ${nvHandle(COUNTERS[counter])}`);
    });
  }

  /**
   * Seals at most 128 bytes to these values of the quoted PCRs, and loads the result to check that it is intact.
   */
  seal(secret: Uint8Array, pcrs: Uint8Array, limit: bigint): Promise<Sealed> {
    return this.#retrying(async () => {
      this.#write('policy', policyCounter(policyOf(pcrs), limit));
      const options = `-L policy -a ${FIXED}|adminwithpolicy -i - -u pub -r priv`;
      await this.#inSession('hmac', () =>
        this.#run(`create -C parent -P session:session ${options}`, secret),
      );
      await this.#run('load -C parent -u pub -r priv -c sealed');
      return { limit, public: this.#read('pub'), private: this.#read('priv') };
    });
  }

  unseal(sealed: Sealed): Promise<Buffer> {
    const unsealOnce = async (): Promise<Buffer> => {
      this.#write('pub', sealed.public);
      this.#write('priv', sealed.private);
      await this.#run('load -C parent -u pub -r priv -c sealed');
      return this.#inSession('policy', async () => {
        await this.#run(`policypcr -S session -l ${bank(POLICY_PCRS)}`);
        await this.#run(`policynv -S session -i - ${nvHandle(COUNTERS.secrets)} ule`, uint64(sealed.limit));
        return this.#run('unseal -c sealed -p session:session');
      });
    };
    return this.#retrying(() => unsealOnce().catch(explainUnsealing));
  }

  /** Nothing can be unsealed after this, until the next boot. */
  async endUnsealing(): Promise<void> {
    if (this.#hasEndedUnsealing) return;
    // Not every TPM has HMAC keys, and only TPM custody needs one.
    this.imageKey ??= await this.#retrying(() => this.#deriveImageKey()).catch(() => undefined);
    await this.#retrying(() => this.#run(`pcrextend ${ONCE_PCR}:sha256=${ZERO_DIGEST.toHex()}`));
    this.#hasEndedUnsealing = true;
  }

  async #readCounter(counter: Counter): Promise<bigint> {
    if (!this.#counters.has(counter)) await this.#provideCounter(counter);
    this.#counters.add(counter);
    return (await this.#run(`nvread ${nvHandle(COUNTERS[counter])} -s ${COUNTER_BYTES}`)).readBigUInt64BE();
  }

  async #provideCounter(counter: Counter): Promise<void> {
    const handle = nvHandle(COUNTERS[counter]);
    const isOurs = async (): Promise<boolean> =>
      (await this.#run(`nvreadpublic ${handle}`)).includes(counterName(counter).toHex());
    if ((await nvIndices(this.#tpm2)).includes(COUNTERS[counter])) {
      // Ask twice. If one garbled answer made the agent delete the real counter, its seal would never open again.
      if ((await isOurs()) || (await isOurs())) return;
      // Remove any other kind of index. The operator could have defined a writable one here, and could set it back
      // to make old seals valid again.
      await this.#run(`nvundefine ${handle}`);
    }
    await this.#run(`nvdefine ${handle} -s ${COUNTER_BYTES} -a ${COUNTER_ATTRIBUTES}`);
    await this.#run(`nvincrement ${handle}`);
  }

  /**
   * Derives `imageKey`. A primary key is derived from its template, which includes the PCR policy. So another
   * system cannot get this key: with that policy it may not use the key, and with another it gets a different key.
   */
  async #deriveImageKey(): Promise<Buffer> {
    this.#write('policy', policyOf(this.pcrs));
    await this.#run(
      `createprimary -C o -G hmac -L policy -a ${FIXED}|sensitivedataorigin|adminwithpolicy|sign -c mac`,
    );
    return this.#inSession('policy', async () => {
      await this.#run(`policypcr -S session -l ${bank(POLICY_PCRS)}`);
      return this.#run('hmac -c mac -g sha256 -p session:session policy');
    });
  }

  #retrying<T>(work: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      for (let left = TRIES - 1; ; left -= 1)
        try {
          return await work();
        } catch (error) {
          if (left === 0 || error instanceof Unopened) throw error;
        }
    });
  }

  /** The session is salted, and encrypts the secret of a command and of its answer on the bus (part 1, section 21). */
  async #inSession<T>(type: 'policy' | 'hmac', use: () => Promise<T>): Promise<T> {
    await this.#run(`startauthsession --${type}-session --key-context parent -S session`);
    try {
      return await use();
    } finally {
      await this.#run('flushcontext session').catch(() => undefined);
    }
  }

  #run(command: string, input?: Uint8Array): Promise<Buffer> {
    return this.#tpm2(command.split(' '), input);
  }

  #read(name: string): Buffer {
    return readFileSync(join(this.#folder, name));
  }

  #write(name: string, content: Uint8Array): void {
    writeFileSync(join(this.#folder, name), content);
  }
}
