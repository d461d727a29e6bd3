/**
 * The real agent on a TPM and a token in memory, which are fast enough for thousands of steps. The TPM follows the TPM
 * 2.0 Library: an object opens only under its policy, and a counter only rises. ../custody.test.ts has the real ones.
 */
import { createHmac, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Agent, type NodeEvent } from '../../../src/appliance/agent/agent.ts';
import type { CustodyState } from '../../../src/appliance/custody/state.ts';
import { bootOf } from '../../../src/appliance/firmware/boot.ts';
import { imagePcrsOf, measurementOf } from '../../../src/appliance/image/measure.ts';
import { SealedPin } from '../../../src/appliance/seal/sealed-pin.ts';
import type { Settings } from '../../../src/appliance/settings/settings.ts';
import { sha256 } from '../../../src/appliance/tpm/objects.ts';
import type { Sealed, Tpm } from '../../../src/appliance/tpm/tpm.ts';
import type { KeySpec } from '../../../src/hsm/pkcs11/keys/roles.ts';
import type { CeremonyToken } from '../../../src/hsm/provisioning/remote-token.ts';
import type { SmallImage } from '../../../src/operator/dev/simulation/small-image.ts';
import { compress } from '../../../src/platform/exports/openssl.ts';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { credentials } from './faults.ts';

interface KeyPair {
  readonly privateKey: KeyObject;
  /** Uncompressed, and compressed in base64url. */
  readonly point: Buffer;
  readonly text: string;
}

export function keyPair(): KeyPair {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const point = publicKey.export({ type: 'spki', format: 'der' }).subarray(-65);
  return { privateKey, point, text: toBase64url(compress(point)) };
}

export const signWith = ({ privateKey: key }: KeyPair, bytes: Uint8Array) =>
  sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' });

/** The fixed parts of a TPMS_ATTEST for the PCRs 0, 2, 4, 11, 12 and 13. */
const BEFORE_EXTRA_DATA = Buffer.from('ff544347801800000020', 'hex');
const BEFORE_PCR_DIGEST = Buffer.from(`${'00'.repeat(25)}00000001000b031538000020`, 'hex');

export class ModelHost {
  readonly attestationKey = keyPair();
  readonly endorsement: { certificate: string; attestationKey: string };
  /** PCRs 0 and 2. */
  firmware = Buffer.alloc(64);
  /** Sees each command of the TPM before it runs, and again afterwards. It may throw. */
  onCommand: (name: string, isDone: boolean) => void = () => undefined;
  image!: SmallImage;
  agent!: Agent;
  /** While a node runs. */
  node: { settings: Settings; report: (event: NodeEvent) => void } | undefined;
  /** The power fails before this many more commands of the TPM that change something. */
  interruptAfter = Number.POSITIVE_INFINITY;
  /** Every state of the disk, which the operator keeps. */
  readonly disks: Record<string, string>[] = [];
  /** The images and firmwares for which anything was sealed. */
  readonly sealedFor = new Set<string>();
  pin: string | undefined;
  readonly keys = new Map<string, KeyPair>();
  /** All that the token has signed, and every sealing key that it had. */
  readonly signed: Uint8Array[] = [];
  readonly made = new Set<string>();
  readonly #folder: string;
  readonly #seed = randomBytes(32);
  readonly #objects: { secret: Uint8Array; pcrs: Buffer; limit: bigint }[] = [];
  readonly counters = { secrets: 0n, anchor: 0n };
  #mark: Uint8Array | undefined;

  constructor(parent: string, certificate: string) {
    this.#folder = mkdtempSync(join(parent, 'host-'));
    this.endorsement = { certificate, attestationKey: toBase64url(this.attestationKey.point.subarray(1)) };
  }

  get held() {
    return this.agent.statement.custody;
  }

  call = (name: string, argument?: unknown) => this.agent.call(name, argument, 'cards');

  async boot(image = this.image): Promise<void> {
    this.image = image;
    let settings: Settings;
    const nothing = async () => undefined;
    this.agent = new Agent(
      {
        ...{ serial: image.serial, folder: this.#folder, tokens: '', log: () => undefined },
        ...{ stageImage: nothing, commitImage: nothing, openDisk: nothing, sync: nothing },
        token: (_, pin) => this.#token(pin),
        apply: (applied) => {
          settings = applied;
        },
        startNode: (_, report) => {
          this.node = { settings, report };
        },
        stopNode: async () => {
          this.node = undefined;
        },
      },
      this.#powerOn(image),
    );
    await this.agent.boot();
  }

  /** The node gets ready, which ends the trial of an image. */
  async settle(): Promise<void> {
    this.node?.report('ready');
    await this.agent.take('').catch(() => undefined);
  }

  /** A system of the operator reads what is sealed for it, if anything, and seals a state for `target`. */
  async tamper(
    own: SmallImage,
    target: SmallImage,
    change: (state: CustodyState | undefined) => object,
  ): Promise<void> {
    const sealed = new SealedPin(this.#powerOn(own), this.#folder);
    const found = await sealed.open().then(
      ({ pin }) => JSON.parse(pin.reveal()),
      () => undefined,
    );
    await sealed.keep(
      { sealedFor: 'custody', pin: new Secret(JSON.stringify(change(found))) },
      imagePcrsOf(target.kernel),
    );
    await this.boot(target);
  }

  get disk(): Record<string, string> {
    return Object.fromEntries(
      readdirSync(this.#folder).map((name) => [name, readFileSync(join(this.#folder, name), 'utf8')]),
    );
  }

  set disk(files) {
    for (const name of readdirSync(this.#folder)) rmSync(join(this.#folder, name));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.#folder, name), text);
  }

  /** Activates the credential, and quotes over its secret. */
  answer(credential: string): string {
    const { to, secret } = credentials[Number(Buffer.from(credential, 'base64url'))]!;
    if (!isDeepStrictEqual(to, this.endorsement)) fail('system', 'TPM_RC_INTEGRITY');
    return this.quote(Buffer.from(secret).toString('hex'));
  }

  quote(nonce: string): string {
    const statement = JSON.stringify({
      type: 'holdfast/appliance/v1',
      nonces: [nonce],
      certificate: '',
      ...this.agent.statement,
    });
    const pcrs = Buffer.concat([this.firmware, imagePcrsOf(this.image.kernel)]);
    const attest = Buffer.concat([
      BEFORE_EXTRA_DATA,
      sha256(Buffer.from(statement)),
      BEFORE_PCR_DIGEST,
      sha256(pcrs),
    ]);
    const signature = toBase64url(signWith(this.attestationKey, attest));
    return JSON.stringify({ statement, pcrs: toBase64url(pcrs), attest: toBase64url(attest), signature });
  }

  #powerOn({ kernel }: SmallImage): Tpm {
    this.node = undefined;
    const imagePcrs = imagePcrsOf(kernel);
    const pcrs = Buffer.concat([this.firmware, imagePcrs]);
    const command = async <T>(name: string, work: () => T): Promise<T> => {
      if (name === 'seal' || name === 'raise') {
        this.disks.push(this.disk);
        if (--this.interruptAfter < 0) fail('system', 'power cut');
      }
      this.onCommand(name, false);
      const result = work();
      this.onCommand(name, true);
      return result;
    };
    const tpm: Partial<Tpm> = {
      boot: bootOf(pcrs),
      imageKey: createHmac('sha256', this.#seed).update(pcrs).digest(),
      endUnsealing: async () => undefined,
      readCounter: (counter) => command('read', () => this.counters[counter]),
      raiseCounter: (counter) =>
        command('raise', () => {
          this.counters[counter] += 1n;
        }),
      seal: (secret, target, limit) =>
        command('seal', () => {
          this.sealedFor.add(measurementOf(target.subarray(64))).add(measurementOf(target.subarray(0, 64)));
          const handle = Buffer.from(
            `${this.#objects.push({ secret, limit, pcrs: Buffer.from(target) }) - 1}`,
          );
          return { limit, public: handle, private: handle };
        }),
      unseal: (sealed: Sealed) =>
        command('unseal', () => {
          const object = this.#objects[Number(sealed.public)];
          return object?.pcrs.equals(pcrs) &&
            sealed.limit === object.limit &&
            this.counters.secrets <= object.limit
            ? Buffer.from(object.secret)
            : fail('system', 'TPM_RC_POLICY_FAIL');
        }),
    };
    return tpm as Tpm;
  }

  #token(pin: string): CeremonyToken {
    const keys = () => (pin === this.pin ? this.keys : fail('pin-refused', 'CKR_PIN_INCORRECT'));
    const token: Partial<CeremonyToken> = {
      close: () => undefined,
      readSlot: async () => ({ initialised: this.pin !== undefined }),
      initialise: async () => {
        this.pin = pin;
      },
      changesPins: async () => true,
      changePin: async (whose, next) => {
        if (whose === 'user') this.pin = next.reveal();
      },
      describe: async () => ({ simulated: false }),
      createPages: async () => undefined,
      destroyData: async () => undefined,
      destroySpareMark: async () => undefined,
      createKey: async ({ label }: KeySpec) =>
        void this.made.add(keys().set(label, keyPair()).get(label)!.text),
      readKey: async ({ label }) => (keys().has(label) ? { publicKey: keys().get(label)!.text } : undefined),
      destroyKey: async ({ label }) => void keys().delete(label),
      sign: async ({ label }, bytes) => {
        const key = keys().get(label) ?? fail('missing', 'CKR_KEY_HANDLE_INVALID');
        this.signed.push(bytes);
        return signWith(key, bytes);
      },
      // It has no shares. ../../snapshot has the drill on real tokens.
      drillSnapshot: async () => void keys(),
      readSpareMark: async () => this.#mark,
      writeSpareMark: async (mark) => {
        this.#mark = mark;
      },
    };
    return token as CeremonyToken;
  }
}
