/**
 * golden/subtree.json has a key and a signature of a subtree that github.com/transparency-dev/formats made
 * (commit 0b850f1, July 2026). Our code did not make them, so do not write that file again.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fromBase64 } from '../../../src/protocol/base/base64.ts';
import { subtreeMessage } from '../../../src/protocol/tlog/cosignature-format.ts';
import { verifyMlDsa44 } from '../../../src/protocol/tlog/ml-dsa.ts';
import { mlDsaKey } from '../../../src/transparency/witness/keys/ml-dsa.ts';

const theirs = JSON.parse(readFileSync(new URL('golden/subtree.json', import.meta.url), 'utf8'));

test('our ML-DSA-44 key and subtree signature match those of an independent library', () => {
  const { vkey, cosign } = mlDsaKey('third.example/w', fromBase64(theirs.seed));
  expect(vkey.text).toBe(theirs.vkey);
  const subtree = { ...theirs.subtree, hash: fromBase64(theirs.subtree.hash) };
  for (const signature of [fromBase64(theirs.signature), cosign(subtree, 0).signature]) {
    expect(signature.subarray(0, 8)).toEqual(new Uint8Array(8));
    expect(verifyMlDsa44(vkey.key, subtreeMessage(subtree, 0, vkey.name), signature.subarray(8))).toBe(true);
  }
});
