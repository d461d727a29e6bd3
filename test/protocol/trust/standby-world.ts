/** A deployment whose witness has one root key and a standby, with three cosigners. */

import { makeRoot, type RootPlan, serialiseRoot } from '../../../src/operator/ceremony/plans/make-root.ts';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';
import { parseRoot, type Root, tufKeyId } from '../../../src/protocol/trust/root.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import { type StandbyWitness, signAsWitness } from '../../../src/protocol/trust/standby-witness.ts';
import { cosignatureKey, noteKey } from '../tlog/keys.ts';
import { type RootKey, rootKey, World } from './world.ts';

const world = new World();
export const ROOT_KEYS = {
  operator: rootKey('operator'),
  witness: rootKey('witness'),
  standby: rootKey('standby'),
};
export const STANDBY_KEYS = {
  log: noteKey(world.log.vkey.name, 'standby'),
  witness: cosignatureKey('standby.example'),
};
export const COSIGNERS = [...world.cosigners, cosignatureKey('fifth.example.org')];
export const STANDBY: StandbyWitness = {
  rootKey: toBase64url(ROOT_KEYS.standby.publicKey),
  log: STANDBY_KEYS.log.vkey.text,
  witness: STANDBY_KEYS.witness.vkey.text,
  threshold: 2,
  silenceSeconds: 600,
};

export function signedBy(
  { signedBytes, signatures }: Pick<Root, 'signedBytes' | 'signatures'>,
  ...keys: RootKey[]
): Root {
  const added = keys.map(({ publicKey, sign }) => ({
    keyId: tufKeyId(publicKey),
    signature: sign(signedBytes),
  }));
  return parseRoot(serialiseRoot(signedBytes, [...signatures, ...added]));
}

export async function standbyRoot(
  changes: Partial<RootPlan> = {},
  witness = ROOT_KEYS.witness,
): Promise<Root> {
  const plan = world.rootPlan({
    operatorRootKeys: [ROOT_KEYS.operator.publicKey],
    witnessRootKeys: [witness.publicKey],
    threshold: 2,
    cosigners: COSIGNERS.map(({ vkey }) => vkey.text),
    standby: STANDBY,
    ...changes,
  });
  const proposed = signedBy({ signedBytes: makeRoot(plan), signatures: [] }, ROOT_KEYS.operator);
  return openRoot(await signAsWitness(proposed, async (bytes) => witness.sign(bytes)));
}
