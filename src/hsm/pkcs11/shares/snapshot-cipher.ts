/**
 * Encrypts the pages of a snapshot for spare tokens (docs/spec/restore.md, "Format"). The secret has the form
 * of a share k with a copy for each spare, so a token needs only the calls that it already uses for shares.
 * The key comes from x(k*G).
 */
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
} from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { compress, GENERATOR } from '#platform/openssl';
import { decodeText, encodeText } from '#protocol/api';
import { concatBytes, fail, type Id, Secret, utf8 } from '#protocol/base';
import { type PageItem, pageItems, type SealedSnapshotKey } from '#protocol/fleet-snapshots';
import { copyScalar } from '#protocol/registration';
import type { Spare } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { CONTEXT_BYTES } from './key-agreement.ts';
import { wrapOnHost } from './readout.ts';
import type { ShareCall } from './share.ts';

const LABEL = 'holdfast/v1/snapshot-key';
/**
 * The digest to which the snapshot key's copies are bound, in place of a registration's. (Attack: somebody
 * puts the sealed key into a registration of their own, and a successor evaluates it for them.)
 */
const DIGEST = hash(utf8(LABEL));
const CURVE = 'prime256v1';
const TAG_BYTES = 16;
const PLAIN_BYTES_MAX = 16 << 20;

type Evaluate = (call: ShareCall, element: Uint8Array) => Uint8Array | Promise<Uint8Array>;

export class SnapshotCipher {
  readonly #key: Secret<Uint8Array>;

  private constructor(x: Uint8Array) {
    this.#key = new Secret(new Uint8Array(hkdfSync('sha256', x, '', LABEL, 32)));
  }

  static create(spares: readonly Spare[]): { cipher: SnapshotCipher; key: SealedSnapshotKey } {
    const { privateKey, publicKey } = generateKeyPairSync('ec', {
      namedCurve: CURVE,
      privateKeyEncoding: { format: 'der', type: 'pkcs8' },
      publicKeyEncoding: { format: 'der', type: 'spki' },
    });
    const ephemeral = createECDH(CURVE);
    const kek = randomBytes(32);
    const from = compress(ephemeral.generateKeys());
    const recipients = spares.map(({ signer: node, incarnation, spareSealingKey: to }) => {
      const binding = createECDH(CURVE);
      binding.setPrivateKey(copyScalar({ node, to, from, digest: DIGEST }));
      // Either point with this x coordinate gives the same shared secret, so take the one with prefix 2.
      const transport = ephemeral.computeSecret(concatBytes(Uint8Array.of(2), binding.computeSecret(to)));
      return { node, incarnation: incarnation + 1, to, wrapped: wrapOnHost(transport, kek) };
    });
    return {
      cipher: new SnapshotCipher(publicKey.subarray(-64, -32)),
      key: { from, wrapped: wrapOnHost(kek, privateKey), recipients },
    };
  }

  /**
   * Recovers the snapshot's key with a spare token.
   * @param evaluate evaluates in the spare of `node`
   * @throws `share-refused` in any other token
   */
  static async open(
    { from, wrapped, recipients }: SealedSnapshotKey,
    node: Id,
    evaluate: Evaluate,
  ): Promise<SnapshotCipher> {
    const own =
      recipients.find((recipient) => recipient.node === node) ??
      fail('share-refused', 'the snapshot is not encrypted for a spare of this site');
    const call: ShareCall = {
      // With a copy, only the wrapped bytes matter.
      sealed: { sealing: 'aes-cbc', ephemeralKey: from, wrapped },
      context: new Uint8Array(CONTEXT_BYTES),
      copy: { node, from, to: own.to, digest: DIGEST, wrapped: own.wrapped },
    };
    const base = compress(GENERATOR);
    return new SnapshotCipher((await evaluate(call, concatBytes(base, base))).subarray(0, 32));
  }

  /** Encrypts a page. The index is the nonce, so never use one twice. */
  encrypt(index: number, content: readonly PageItem[]): string {
    const cipher = createCipheriv('aes-256-gcm', this.#key.reveal(), nonceOf(index));
    const plain = deflateRawSync(encodeText(pageItems, content));
    return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]).toBase64({
      alphabet: 'base64url',
      omitPadding: true,
    });
  }

  /** @throws `malformed` */
  decrypt(index: number, page: string): readonly PageItem[] {
    const bytes = Buffer.from(page, 'base64url');
    try {
      const cipher = createDecipheriv('aes-256-gcm', this.#key.reveal(), nonceOf(index), {
        authTagLength: TAG_BYTES,
      });
      cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
      const plain = Buffer.concat([cipher.update(bytes.subarray(0, -TAG_BYTES)), cipher.final()]);
      return decodeText(
        pageItems,
        inflateRawSync(plain, { maxOutputLength: PLAIN_BYTES_MAX }).toString(),
        'a page',
      );
    } catch (cause) {
      return fail('malformed', 'the snapshot is damaged: a page does not decrypt', { page: index }, cause);
    }
  }
}

function nonceOf(index: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(index, 8);
  return nonce;
}
