/**
 * Answers of nodes: each is verified, wrong ones are discarded, t right ones are combined, and the secret is
 * opened.
 */
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { concatBytes } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { openRegistration } from '../../src/protocol/device/open-secret.ts';
import { addCheck } from '../../src/protocol/oprf/checked.ts';
import { checkIn, elementIn } from '../../src/protocol/oprf/element.ts';
import { evaluate, reblind } from '../../src/protocol/oprf/oprf.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { type Case, run, type Vectors } from './cases.ts';
import { INPUT, sampleRegistration } from './registrations.ts';
import { bytesOf, FLEET, FLEET_GIVEN } from './samples.ts';

export async function answers(): Promise<Vectors> {
  const { registration, shares } = await sampleRegistration();
  const parsed = parseRegistration(registration, FLEET);
  const blind = bytesOf('blind 0');
  const elementFor = (input: Secret<Uint8Array>) =>
    addCheck(reblind(input, new Secret(blind)), new Secret(blind));
  /** Returns the answer of the token with share i, from 1. */
  const answer = (i: number, element = elementFor(INPUT), share = shares[i - 1] as Secret<Uint8Array>) => {
    const x = (point: Uint8Array) => evaluate(share, point).subarray(1);
    return { index: i, evaluated: concatBytes(x(elementIn(element)), x(checkIn(element))) };
  };
  const wrong = new Secret(new TextEncoder().encode('314159'));
  const lie = (i: number) => answer(i, elementFor(INPUT), new Secret(bytesOf('another share')));
  const half = (i: number) => ({
    index: i,
    evaluated: concatBytes(lie(i).evaluated.subarray(0, 32), answer(i).evaluated.subarray(32)),
  });
  const mirrored = { index: 2, evaluated: new Uint8Array(64).fill(255) };
  const all: readonly (readonly [string, Secret<Uint8Array>, ReturnType<typeof answer>[]])[] = [
    ['three nodes, the right passcode', INPUT, [1, 2, 3].map((i) => answer(i))],
    ['three others', INPUT, [5, 2, 4].map((i) => answer(i))],
    ['five nodes, two of them liars', INPUT, [answer(1), lie(2), answer(3), half(4), answer(5)]],
    ['three nodes, one of them a liar: nobody knows', INPUT, [answer(1), lie(2), answer(3)]],
    ['an x that no point has', INPUT, [answer(1), mirrored, answer(3), answer(4)]],
    ['a wrong passcode', wrong, [1, 2, 3].map((i) => answer(i, elementFor(wrong)))],
  ];
  const cases: Case[] = [];
  for (const [name, input, heard] of all) {
    const given = { fleet: FLEET_GIVEN, registration, input, blind, answers: heard };
    cases.push(
      await run(name, given, async () => {
        const { opened, sure, liars } = await openRegistration(FLEET, parsed, input, blind, heard, {
          random: bytesOf.bind(undefined, 'none'),
          argon2id: nativeArgon2id,
        });
        return { sure, liars, secret: opened?.secret ?? null };
      }),
    );
  }
  return {
    about: 'What nodes answer to a guess, and what follows from it ("Check and combine the answers").',
    cases,
  };
}
