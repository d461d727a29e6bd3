/** Three sites with three tokens each, whose keys are in software, and the records that any of them could certify. */
import { createDecipheriv, createECDH, createHash, generateKeyPairSync, sign } from 'node:crypto';
import { KWP_IV } from '../../../../src/hsm/pkcs11/shares/readout.ts';
import type { ShareCall } from '../../../../src/hsm/pkcs11/shares/share.ts';
import { certifySpare } from '../../../../src/hsm/provisioning/certify-spare.ts';
import { multiplyWithOpenSsl } from '../../../../src/platform/openssl/multiply.ts';
import { fastVerify } from '../../../../src/platform/openssl/verify.ts';
import { verifySuccession } from '../../../../src/protocol/codec/succession.ts';
import { dealRegistration, dealTombstone } from '../../../../src/protocol/device/make-registration.ts';
import {
  concatBytes,
  type Id,
  NO_ID,
  Secret,
  systemRandom,
  utf8,
} from '../../../../src/protocol/exports/base.ts';
import {
  INCARNATION_SHIFT,
  keyId,
  type Message,
  type Signed,
  signMessage,
  withChain,
} from '../../../../src/protocol/exports/statements.ts';
import type { Restored } from '../../../../src/protocol/fleet/entry-fields.ts';
import { makeFleet } from '../../../../src/protocol/fleet/fleet.ts';
import type { Proof, ProvenRegistration } from '../../../../src/protocol/quorum/record.ts';
import { copyScalar } from '../../../../src/protocol/registration/copy.ts';
import { DEFAULT_KDF } from '../../../../src/protocol/registration/kdf.ts';
import { parseRegistration } from '../../../../src/protocol/registration/registration.ts';
import { PKCS8_SCALAR_AT, wrappingKey } from '../../../../src/protocol/registration/seal.ts';
import {
  accountId,
  PASSCODE,
  type RecoveryMethodId,
  slotId,
} from '../../../../src/protocol/registration/slot.ts';
import { decodeMessage, type MessageType } from '../../../../src/protocol/statements/message.ts';
import type { Sign } from '../../../../src/protocol/statements/signed.ts';

multiplyWithOpenSsl();

/** A letter for the site, and the incarnation: `a0` is the first token of the first site, and `a1` its spare. */
export type TokenName = `${'a' | 'b' | 'c'}${0 | 1 | 2}`;

const CURVE = 'prime256v1';
const POLICY = { guesses: 10, coolingOffSeconds: 3600, graceSeconds: 0 };
export const verify = fastVerify();

function ecdh(scalar: Uint8Array) {
  const made = createECDH(CURVE);
  made.setPrivateKey(scalar);
  return made;
}

const unwrap = (key: Uint8Array, wrapped: Uint8Array): Uint8Array =>
  createDecipheriv('id-aes256-wrap-pad', key, KWP_IV).update(wrapped);

function makeKeys() {
  const { privateKey: key } = generateKeyPairSync('ec', { namedCurve: CURVE });
  const identity = ecdh(Buffer.from(key.export({ format: 'jwk' }).d!, 'base64url'));
  const sealing = ecdh(systemRandom(32));
  /** It uses the product's key derivation, so only the tests on SoftHSM check that. */
  const keyOf = ({ sealed, context, copy }: ShareCall): Uint8Array => {
    if (copy === undefined)
      return wrappingKey(sealed.sealing, sealing.computeSecret(sealed.ephemeralKey), context);
    const bound = ecdh(copyScalar(copy)).computeSecret(copy.from);
    return unwrap(sealing.computeSecret(concatBytes(Uint8Array.of(2), bound)), copy.wrapped);
  };
  return {
    identityKey: new Uint8Array(identity.getPublicKey(null, 'compressed')),
    sealingKey: new Uint8Array(sealing.getPublicKey(null, 'compressed')),
    sign: (bytes: Uint8Array) => new Uint8Array(sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' })),
    share: (call: ShareCall) =>
      ecdh(unwrap(keyOf(call), call.sealed.wrapped).subarray(PKCS8_SCALAR_AT, PKCS8_SCALAR_AT + 32)),
  };
}

const keys = [0, 1, 2].map(() => [makeKeys(), makeKeys(), makeKeys()]);
const firstKeys = keys.map(([first]) => ({ identityKey: first!.identityKey, sealingKey: first!.sealingKey }));
export const FLEET = makeFleet('test', 2, 2, firstKeys);

const incarnations = await Promise.all(
  keys.map(async (own, site) => {
    const token = { model: 'software', class: 'host', simulated: true } as const;
    let succession = verifySuccession(FLEET, FLEET.nodes[site]!.id, [], verify);
    for (const i of [0, 1])
      succession = await certifySpare(
        succession,
        { ...own[i]!, sealing: 'aes-cbc' },
        { ...own[i + 1]!, token },
      );
    return succession.incarnations;
  }),
);

export function tokenOf(name: TokenName) {
  const [site, incarnation] = ['abc'.indexOf(name[0]!), Number(name[1])];
  const sequence = (BigInt(incarnation) << INCARNATION_SHIFT) + (1n << 32n);
  return {
    ...incarnations[site]![incarnation]!,
    ...keys[site]![incarnation]!,
    node: FLEET.nodes[site]!.id,
    sequence,
  };
}

export function signedBy<T extends MessageType>(
  name: TokenName,
  type: T,
  fields: Omit<Message<T>, 'fleet' | 'signer' | 'sequence'>,
): Signed {
  const { node, sequence, chain, sign } = tokenOf(name);
  const message = { ...fields, fleet: FLEET.id, signer: node, sequence } as unknown as Message<T>;
  return withChain(signMessage(type, message, sign), chain);
}

export function restoreBy(names: readonly TokenName[], entry = 2, snapshot = NO_ID): Restored {
  return {
    entry,
    snapshot,
    tokens: names.map(tokenOf).map(({ node, incarnation }) => ({ node, incarnation })),
  };
}

const placeOf = (method: RecoveryMethodId, user: string) => ({
  tenant: 'test',
  account: accountId('test', 'test', user),
  method,
});
export const slotOf = (method = PASSCODE, user = 'ada'): Id => slotId(placeOf(method, user));

interface RecordOptions {
  readonly method?: RecoveryMethodId;
  readonly user?: string;
  readonly isDeletion?: boolean;
  /** The tokens that get a share, with a copy for their spares. By default the first ones. */
  readonly dealtTo?: readonly TokenName[];
}

export type Certified = Proof & { readonly activeRegistration: ProvenRegistration };

const unlockKeys = new Map<Id, Sign>();

export async function record(
  generation: number,
  voters: readonly TokenName[],
  options: RecordOptions = {},
): Promise<Certified> {
  const { method = PASSCODE, user = 'ada', isDeletion, dealtTo = ['a0', 'b0', 'c0'] } = options;
  const place = placeOf(method, user);
  const tools = {
    random: systemRandom,
    argon2id: (input: Uint8Array) => createHash('sha256').update(input).digest(),
  };
  const spares = new Map(dealtTo.map(tokenOf).map(({ node, spare }) => [node, spare!]));
  const content = {
    secret: new Secret(new Uint8Array(32)),
    input: new Secret(utf8('135790')),
    policy: POLICY,
    kdf: DEFAULT_KDF,
  };
  const { registration, copies, sign } = isDeletion
    ? dealTombstone(FLEET, place, generation, POLICY, tools)
    : await dealRegistration(FLEET, place, generation, content, tools, spares);
  const { slot, digest, core } = parseRegistration(registration, FLEET);
  const head = { slot, generation, digest };
  const votes = voters.map((name) => signedBy(name, 'node/register-vote', head));
  const activation = signMessage(
    'unlock/activate',
    { ...head, fleet: FLEET.id, signer: keyId(core.unlockKey) },
    sign,
  );
  unlockKeys.set(digest, sign);
  return { activeRegistration: { registration, votes, activation }, ...(copies && { copies }) };
}

export const headOf = ({ activeRegistration }: Certified) =>
  decodeMessage('unlock/activate', activeRegistration.activation.bytes);

export function locked({ activeRegistration }: Certified): Certified {
  const fields = { ...headOf({ activeRegistration }), cleared: 0, tried: 10 };
  return {
    activeRegistration,
    lock: (['a0', 'b0'] as const).map((name) => signedBy(name, 'node/lock-statement', fields)),
  };
}

export function success(of: Certified, attempt: number, voters: readonly TokenName[]): Proof {
  const fields = { ...headOf(of), attempt };
  const votes = voters.map((name) => signedBy(name, 'node/attempt-vote', { ...fields, element: NO_ID }));
  return {
    confirmation: { votes, confirm: signMessage('unlock/confirm', fields, unlockKeys.get(fields.digest)!) },
  };
}

export function helloOf(name: TokenName, readmitted: number, laterEpochs = 0n): Signed {
  const started = tokenOf(name).sequence + (laterEpochs << 32n);
  return signedBy(name, 'node/hello', {
    nonce: new Uint8Array(32),
    found: 0n,
    started,
    readmitted,
    measurement: NO_ID,
  });
}
