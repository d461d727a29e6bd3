/**
 * The TPM of an appliance, through tpm2-tools. Section numbers are those of the TPM 2.0 Library. Every key has
 * `noda`: otherwise a few power cuts lock the TPM out.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '#platform/system';
import { FIRMWARE_PCRS, IMAGE_PCRS, SHA256_DIGEST_SIZE } from '#protocol/attestation';
import { fail } from '#protocol/base';
import {
  COUNTER_BYTES,
  COUNTER_INDEX,
  COUNTER_NAME,
  parseAttestationKey,
  parseSignature,
  policyCounter,
  policyPcr,
  uint64,
  ZERO_DIGEST,
} from './tpm-objects.ts';

/** Runs `tpm2` with these arguments in the TPM's folder, and returns its standard output. */
export type Tpm2 = (args: readonly string[], input?: Uint8Array) => Promise<Buffer>;

export interface Sealed {
  /** It opens while the counter is at most this. */
  readonly limit: bigint;
  readonly public: Buffer;
  readonly private: Buffer;
}

const QUOTED = [...FIRMWARE_PCRS, ...IMAGE_PCRS];
/** Zero until the agent has tried to unseal. So a secret opens once in a boot. */
const ONCE_PCR = 15;
const POLICY_PCRS = [...QUOTED, ONCE_PCR];
const FIRMWARE_BYTES = SHA256_DIGEST_SIZE * FIRMWARE_PCRS.length;
const bank = (pcrs: readonly number[]): string => `sha256:${pcrs.join(',')}`;

const COUNTER = `0x${COUNTER_INDEX.toString(16)}`;
const COUNTER_ATTRIBUTES = 'nt=counter|authread|authwrite|no_da';
/** The NV index of the certificate for RSA 2048, by the TCG's EK Credential Profile. */
const ENDORSEMENT_CERTIFICATE = '0x01c00002';
const FIXED = 'fixedtpm|fixedparent|noda';
const KEY = `${FIXED}|sensitivedataorigin|userwithauth|restricted`;

export class Tpm {
  readonly #folder: string;
  readonly #tpm2: Tpm2;
  readonly #inTurn = oneAtATime();
  #hasEndorsementKey = false;
  /** A secret that this TPM gives only to this image, once in a boot. `endUnsealing` fetches it. */
  imageKey: Buffer | undefined;

  private constructor(folder: string, tpm2: Tpm2) {
    this.#folder = folder;
    this.#tpm2 = tpm2;
  }

  /** Both keys are primary, so the TPM derives the same ones at each boot. @param folder private, in memory */
  static async open(folder: string, tpm2: Tpm2): Promise<Tpm> {
    const tpm = new Tpm(folder, tpm2);
    await tpm.#run(`createprimary -C e -G ecc256:ecdsa-sha256:null -a ${KEY}|sign -c ak -o ak.pub`);
    await tpm.#run(`createprimary -C o -G ecc256:null:aes128cfb -a ${KEY}|decrypt -c parent`);
    await tpm.#run(`pcrread ${bank(QUOTED)} -o pcrs`);
    if (tpm.pcrs.length !== SHA256_DIGEST_SIZE * QUOTED.length)
      fail('configuration', 'the TPM has no bank of SHA-256');
    return tpm;
  }

  /** The values of the quoted PCRs. */
  get pcrs(): Buffer {
    return this.#read('pcrs');
  }

  get imagePcrs(): Buffer {
    return this.pcrs.subarray(FIRMWARE_BYTES);
  }

  /** x || y. */
  get attestationKey(): Buffer {
    return parseAttestationKey(this.#read('ak.pub'));
  }

  quote(digest: Buffer): Promise<{ attest: Buffer; signature: Buffer }> {
    return this.#inTurn(async () => {
      await this.#run(`quote -c ak -l ${bank(QUOTED)} -q ${digest.toString('hex')} -m attest -s signature`);
      return { attest: this.#read('attest'), signature: parseSignature(this.#read('signature')) };
    });
  }

  /** @returns DER, for the RSA endorsement key */
  endorsementCertificate(): Promise<Buffer> {
    return this.#inTurn(() => this.#run(`nvread ${ENDORSEMENT_CERTIFICATE}`));
  }

  /** Decrypts a challenge, which needs both the endorsement key and the attestation key (part 1, section 24). */
  activate(credential: Uint8Array): Promise<Buffer> {
    return this.#inTurn(async () => {
      if (!this.#hasEndorsementKey) await this.#run('createek -G rsa -c ek');
      this.#hasEndorsementKey = true;
      this.#write('credential', credential);
      await this.#inSession(async () => {
        await this.#run('policysecret -S session -c e');
        await this.#run('activatecredential -c ak -C ek -i credential -o answer -P session:session');
      });
      return this.#read('answer');
    });
  }

  /** Makes the counter if there is none. A counter that is made again never begins below an earlier one. */
  readCounter(): Promise<bigint> {
    return this.#inTurn(async () => {
      const isOurs = async () =>
        (await this.#run(`nvreadpublic ${COUNTER}`).catch(() => '')).includes(COUNTER_NAME.toString('hex'));
      // Attack: an ordinary index with a high value stands in for the counter, and no seal ever expires.
      if (!(await isOurs())) {
        await this.#run(`nvundefine ${COUNTER}`).catch(() => undefined);
        await this.#run(`nvdefine ${COUNTER} -s ${COUNTER_BYTES} -a ${COUNTER_ATTRIBUTES}`);
        await this.#run(`nvincrement ${COUNTER}`);
      }
      return (await this.#run(`nvread ${COUNTER} -s ${COUNTER_BYTES}`)).readBigUInt64BE();
    });
  }

  async raiseCounter(): Promise<void> {
    await this.#inTurn(() => this.#run(`nvincrement ${COUNTER}`));
  }

  /** Seals at most 128 bytes for this firmware, and for an image with these values of its PCRs. */
  seal(secret: Uint8Array, imagePcrs: Uint8Array, limit: bigint): Promise<Sealed> {
    const policy = policyCounter(this.#policyOf(imagePcrs), limit);
    return this.#inTurn(async () => {
      this.#write('policy', policy);
      await this.#run(`create -C parent -L policy -a ${FIXED}|adminwithpolicy -i - -u pub -r priv`, secret);
      return { limit, public: this.#read('pub'), private: this.#read('priv') };
    });
  }

  unseal(sealed: Sealed): Promise<Buffer> {
    return this.#inTurn(async () => {
      this.#write('pub', sealed.public);
      this.#write('priv', sealed.private);
      await this.#run('load -C parent -u pub -r priv -c sealed');
      return this.#inSession(async () => {
        await this.#run(`policypcr -S session -l ${bank(POLICY_PCRS)}`);
        await this.#run(`policynv -S session -i - ${COUNTER} ule`, uint64(sealed.limit));
        return this.#run('unseal -c sealed -p session:session');
      });
    });
  }

  /** Nothing can be unsealed after this, until the next boot. */
  async endUnsealing(): Promise<void> {
    this.imageKey = await this.#inTurn(() => this.#deriveImageKey()).catch(() => undefined);
    await this.#inTurn(() => this.#run(`pcrextend ${ONCE_PCR}:sha256=${ZERO_DIGEST.toString('hex')}`));
  }

  /** A primary key follows from its template, so none that lacks the policy is the same. */
  async #deriveImageKey(): Promise<Buffer> {
    this.#write('policy', this.#policyOf(this.imagePcrs));
    await this.#run(
      `createprimary -C o -G hmac -L policy -a ${FIXED}|sensitivedataorigin|adminwithpolicy|sign -c mac`,
    );
    return this.#inSession(async () => {
      await this.#run(`policypcr -S session -l ${bank(POLICY_PCRS)}`);
      return this.#run('hmac -c mac -g sha256 -p session:session policy');
    });
  }

  /** Holds for this firmware and that image, until `endUnsealing`. */
  #policyOf(imagePcrs: Uint8Array): Buffer {
    const firmwarePcrs = this.pcrs.subarray(0, FIRMWARE_BYTES);
    return policyPcr(POLICY_PCRS, Buffer.concat([firmwarePcrs, imagePcrs, ZERO_DIGEST]));
  }

  async #inSession<T>(use: () => Promise<T>): Promise<T> {
    await this.#run('startauthsession --policy-session -S session');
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
