/** Scalars, hash to curve, the blinded element with its check and proof, and the OPRF output. */
import { p256_hasher } from '@noble/curves/nist.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { addCheck, CHECKED_BYTES, isProven } from '../../src/protocol/oprf/checked.ts';
import { checkIn, elementIn } from '../../src/protocol/oprf/element.ts';
import { evaluate, finalize, reblind } from '../../src/protocol/oprf/oprf.ts';
import { encodeScalar, ORDER, scalarFromSeed } from '../../src/protocol/oprf/scalar.ts';
import { run, type Vectors } from './cases.ts';
import { bytesOf } from './samples.ts';

const INPUTS = ['271828', 'horse staple', ''].map(utf8);
const DST = 'HashToGroup-OPRFV1-\x00-P256-SHA256';

export async function scalars(): Promise<Vectors> {
  const big = (value: bigint) => Uint8Array.fromHex(value.toString(16).padStart(96, '0'));
  const seeds: readonly (readonly [string, Uint8Array])[] = [
    ['48 random bytes', bytesOf('scalar', 48)],
    ['zero becomes one', big(0n)],
    ['n - 1 becomes one', big(ORDER - 1n)],
    ['n - 2 stays below n', big(ORDER - 2n)],
    ['all ones', new Uint8Array(48).fill(255)],
  ];
  return {
    about: 'A scalar out of 48 bytes ("Numbers and points").',
    cases: await Promise.all(
      seeds.map(([name, seed]) =>
        run(name, { seed }, () => ({ scalar: encodeScalar(scalarFromSeed(seed)) })),
      ),
    ),
  };
}

export async function oprf(): Promise<Vectors> {
  const key = new Secret(bytesOf('oprf key'));
  const cases = INPUTS.map((input, i) => {
    const blind = new Secret(bytesOf(`blind ${i}`));
    return run(`an input of ${input.length} bytes`, { input, blind, key }, () => {
      const secret = new Secret(input);
      const element = reblind(secret, blind);
      const evaluated = evaluate(key, element);
      const hashed = p256_hasher.hashToCurve(input, { DST }).toBytes(true);
      return { hashed, element, evaluated, output: finalize(secret, blind, evaluated) };
    });
  });
  return {
    about: 'RFC 9497 with one whole key: hash to curve, blind, evaluate, finalize ("The guess").',
    cases: await Promise.all(cases),
  };
}

export async function elements(): Promise<Vectors> {
  const make = (name: string) => {
    const blind = new Secret(bytesOf(name));
    return { blind, checked: addCheck(reblind(new Secret(INPUTS[0] as Uint8Array), blind), blind) };
  };
  const one = make('blind 0');
  const other = make('blind 1');
  const changed = (at: number) => one.checked.map((byte, i) => (i === at ? byte ^ 1 : byte));
  const proofs: readonly (readonly [string, Uint8Array])[] = [
    ['an honest proof', one.checked],
    [
      'the check of another guess',
      Uint8Array.of(...elementIn(one.checked), ...checkIn(other.checked), ...one.checked.subarray(66)),
    ],
    [
      'the proof of another guess',
      Uint8Array.of(...one.checked.subarray(0, 66), ...other.checked.subarray(66)),
    ],
    ['another challenge', changed(97)],
    ['another z', changed(129)],
    ['another y', changed(CHECKED_BYTES - 1)],
    ['a byte too few', one.checked.subarray(1)],
  ];
  return {
    about: 'The element that is sent, with its check and proof ("The guess"; formats.md, "Guess").',
    cases: [
      ...(await Promise.all(
        [one, other].map(({ blind, checked }) =>
          run('an element', { input: INPUTS[0], blind }, () => ({ element: checked, body: sha256(checked) })),
        ),
      )),
      ...(await Promise.all(
        proofs.map(([name, element]) => run(name, { element }, () => ({ proven: isProven(element) }))),
      )),
    ],
  };
}
