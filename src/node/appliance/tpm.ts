/**
 * The TPM of an appliance, through tpm2-tools. Section numbers are those of the TPM 2.0 Library. Every key has
 * `noda`: otherwise a few power cuts lock the TPM out.
 */

import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '#platform/system';
import { FIRMWARE_PCRS, IMAGE_PCRS, pcrSelection } from '#protocol/attestation';
import { fail } from '#protocol/base';

/** Runs `tpm2` with these arguments in the TPM's folder, and returns its standard output. */
export type Tpm2 = (args: readonly string[], input?: Uint8Array) => Promise<Buffer>;

export interface Sealed {
  /** It opens while the counter is at most this. */
  readonly limit: bigint;
  readonly public: Buffer;
  readonly private: Buffer;
}

export const sha256 = (...parts: readonly Uint8Array[]): Buffer =>
  createHash('sha256').update(Buffer.concat(parts)).digest();
const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const u64 = (value: bigint): Buffer => hex(value.toString(16).padStart(16, '0'));

const QUOTED = [...FIRMWARE_PCRS, ...IMAGE_PCRS];
/** Zero until the agent has tried to unseal. So a secret opens once in a boot. */
const ONCE_PCR = 15;
const bank = (pcrs: readonly number[]): string => `sha256:${pcrs.join(',')}`;

const COUNTER = '0x01484600';
const COUNTER_ATTRIBUTES = 'nt=counter|authread|authwrite|no_da';
/** The digest of its TPMS_NV_PUBLIC, with these attributes and `written`. */
const COUNTER_NAME = Buffer.concat([hex('000b'), sha256(hex('01484600000b2204001400000008'))]);
const ENDORSEMENT_CERTIFICATE = '0x01c00002';
const FIXED = 'fixedtpm|fixedparent|noda';
const KEY = `${FIXED}|sensitivedataorigin|userwithauth|restricted`;

/**
 * The name of an attestation key with the template that `Tpm.open` uses. A TPM activates a credential for it
 * only if its key has these attributes: it cannot leave, and signs no quote that the TPM did not make.
 * @param point x || y
 */
export function attestationKeyName(point: Uint8Array): Buffer {
  const template = hex('0023000b00050472000000100018000b00030010');
  const size = hex('0020');
  return Buffer.concat([
    hex('000b'),
    sha256(template, size, point.subarray(0, 32), size, point.subarray(32)),
  ]);
}

/** Reads the two numbers of P-256 that follow each other as TPM2B, and pads them. */
function pair(bytes: Buffer): Buffer {
  const second = 2 + bytes.readUInt16BE(0);
  const numbers = [bytes.subarray(2, second), bytes.subarray(second + 2)];
  return Buffer.concat(numbers.flatMap((one) => [Buffer.alloc(32 - one.length), one]));
}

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
    if (tpm.pcrs.length !== 32 * QUOTED.length) fail('configuration', 'the TPM has no bank of SHA-256');
    return tpm;
  }

  /** The values of the quoted PCRs. */
  get pcrs(): Buffer {
    return this.#read('pcrs');
  }

  get imagePcrs(): Buffer {
    return this.pcrs.subarray(32 * FIRMWARE_PCRS.length);
  }

  /** x || y. */
  get attestationKey(): Buffer {
    return pair(this.#read('ak.pub').subarray(22));
  }

  quote(digest: Buffer): Promise<{ attest: Buffer; signature: Buffer }> {
    return this.#inTurn(async () => {
      await this.#run(`quote -c ak -l ${bank(QUOTED)} -q ${digest.toString('hex')} -m attest -s signature`);
      return { attest: this.#read('attest'), signature: pair(this.#read('signature').subarray(4)) };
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
        await this.#run(`nvdefine ${COUNTER} -s 8 -a ${COUNTER_ATTRIBUTES}`);
        await this.#run(`nvincrement ${COUNTER}`);
      }
      return (await this.#run(`nvread ${COUNTER} -s 8`)).readBigUInt64BE();
    });
  }

  async raiseCounter(): Promise<void> {
    await this.#inTurn(() => this.#run(`nvincrement ${COUNTER}`));
  }

  /** Seals at most 128 bytes for this firmware, and for an image with these values of its PCRs. */
  seal(secret: Uint8Array, imagePcrs: Uint8Array, limit: bigint): Promise<Sealed> {
    // PolicyNV with offset 0 and "unsigned, at most" (part 3, section 23.9).
    const policy = sha256(
      this.#policyOf(imagePcrs),
      hex('00000149'),
      sha256(u64(limit), hex('00000009')),
      COUNTER_NAME,
    );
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
        await this.#run(`policypcr -S session -l ${bank([...QUOTED, ONCE_PCR])}`);
        await this.#run(`policynv -S session -i - ${COUNTER} ule`, u64(sealed.limit));
        return this.#run('unseal -c sealed -p session:session');
      });
    });
  }

  /** Nothing can be unsealed after this, until the next boot. */
  async endUnsealing(): Promise<void> {
    this.imageKey = await this.#inTurn(() => this.#deriveImageKey()).catch(() => undefined);
    await this.#inTurn(() => this.#run(`pcrextend ${ONCE_PCR}:sha256=${'0'.repeat(64)}`));
  }

  /** A primary key follows from its template, so none that lacks the policy is the same. */
  async #deriveImageKey(): Promise<Buffer> {
    this.#write('policy', this.#policyOf(this.imagePcrs));
    await this.#run(
      `createprimary -C o -G hmac -L policy -a ${FIXED}|sensitivedataorigin|adminwithpolicy|sign -c mac`,
    );
    return this.#inSession(async () => {
      await this.#run(`policypcr -S session -l ${bank([...QUOTED, ONCE_PCR])}`);
      return this.#run('hmac -c mac -g sha256 -p session:session policy');
    });
  }

  /** PolicyPCR (part 3, section 23.7). */
  #policyOf(imagePcrs: Uint8Array): Buffer {
    const zeros = Buffer.alloc(32);
    const values = sha256(this.pcrs.subarray(0, 32 * FIRMWARE_PCRS.length), imagePcrs, zeros);
    return sha256(zeros, hex('0000017f'), pcrSelection([...QUOTED, ONCE_PCR]), values);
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
