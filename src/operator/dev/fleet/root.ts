/** The root that clients of a development fleet pin: signed by the operator and the witness. */

import type { KeySpec } from '#hsm/config';
import type { RemoteToken } from '#hsm/provisioning';
import { fromBase64url } from '#protocol/base';
import { COSIGNATURE_KEY, makeVkey, NOTE_KEY, type Vkey } from '#protocol/notes';
import type { DevelopmentParameters } from '../../ceremony/plans/development-parameters.ts';
import { assembleRoot, makeRoot } from '../../ceremony/plans/make-root.ts';
import { OPERATOR_KEY, RELEASE_KEY } from '../../keys.ts';

const ROOT_KEYS: readonly KeySpec[] = [1, 2].map((i) => ({ label: `holdfast-root-${i}`, kind: 'ed25519' }));
/** Three of the four root keys must sign. Each side has two, so neither can replace the other's keys alone. */
const ROOT_THRESHOLD = 3;

export interface WitnessVkeys {
  readonly log: Vkey;
  readonly witness: Vkey;
  readonly cosigner: Vkey;
}

export async function signRoot(
  { namespace, validUntil }: DevelopmentParameters,
  operator: RemoteToken,
  witness: RemoteToken,
  vkeys: WitnessVkeys,
): Promise<string> {
  const keysIn = async (token: RemoteToken) => {
    const keys: {
      readonly publicKey: Uint8Array;
      readonly sign: (bytes: Uint8Array) => Promise<Uint8Array>;
    }[] = [];
    for (const spec of ROOT_KEYS)
      keys.push({ publicKey: await ensureKey(token, spec), sign: (bytes) => token.sign(spec, bytes) });
    return keys;
  };
  const ours = await keysIn(operator);
  const theirs = await keysIn(witness);
  const release = makeVkey(`${namespace}/release`, NOTE_KEY, await ensureKey(operator, RELEASE_KEY));
  const cosigning = makeVkey(
    `${namespace}/operator`,
    COSIGNATURE_KEY,
    await ensureKey(operator, OPERATOR_KEY),
  );
  const bytes = makeRoot({
    version: 1,
    expires: validUntil,
    namespace,
    operatorRootKeys: ours.map(({ publicKey }) => publicKey),
    witnessRootKeys: theirs.map(({ publicKey }) => publicKey),
    threshold: ROOT_THRESHOLD,
    release: { threshold: 1, keys: [release.text] },
    log: vkeys.log.text,
    witness: vkeys.witness.text,
    operator: cosigning.text,
    cosigners: [vkeys.cosigner.text],
  });
  const signatures: { publicKey: Uint8Array; signature: Uint8Array }[] = [];
  for (const { publicKey, sign } of [...ours, ...theirs].slice(0, ROOT_THRESHOLD))
    signatures.push({ publicKey, signature: await sign(bytes) });
  return assembleRoot(bytes, signatures);
}

/** Returns the public key, 32 bytes. Makes the key if the token does not have it. */
async function ensureKey(token: RemoteToken, spec: KeySpec): Promise<Uint8Array> {
  if ((await token.readKey(spec)) === undefined) await token.createKey(spec);
  return fromBase64url(String((await token.readKey(spec))?.['publicKey']));
}
