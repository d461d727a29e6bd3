/** A registration made with known random bytes, its parts, and registrations that are refused. */

import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { dealRegistration, dealTombstone } from '../../src/protocol/device/make-registration.ts';
import { makeFleet } from '../../src/protocol/fleet/fleet.ts';
import { encodeScalar, scalarFromSeed } from '../../src/protocol/oprf/scalar.ts';
import { split } from '../../src/protocol/oprf/sharing.ts';
import { KDF_MIN } from '../../src/protocol/registration/kdf.ts';
import { coreOf, parseRegistration } from '../../src/protocol/registration/registration.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { run, type Vectors } from './cases.ts';
import { BACKUP_KEY, CODE_PLACE, FLEET, FLEET_GIVEN, PLACE, placeGiven, recordedRandom } from './samples.ts';

export const INPUT = new Secret(new TextEncoder().encode('271828'));
const POLICY = { guesses: 10, coolingOffSeconds: 604_800, graceSeconds: 2_592_000 };
const DEPOSIT = { secret: BACKUP_KEY, input: INPUT, policy: POLICY, kdf: KDF_MIN };

/** Makes a registration. Names the random bytes in the order in which the client SDK draws them. */
export async function sampleRegistration(name = 'registration', place = PLACE, fleet = FLEET) {
  const { random, given } = recordedRandom(name);
  const deposit =
    place === PLACE
      ? DEPOSIT
      : { ...DEPOSIT, policy: { ...POLICY, guesses: 0x7fff_ffff }, kdf: { kind: 'none' as const } };
  const dealt = await dealRegistration(fleet, place, 1, deposit, { random, argon2id: nativeArgon2id });
  const [key, second, third, , salt, keptSalt, ...ephemeral] = given as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
    ...Uint8Array[],
  ];
  const scalar = (seed: Uint8Array) => new Secret(encodeScalar(scalarFromSeed(seed)));
  const coefficients = [second, third].map(scalar);
  const seeds = [second, third][Symbol.iterator]();
  const { shares, publicShares } = split(
    scalar(key),
    FLEET.threshold,
    FLEET.nodes.length,
    () => seeds.next().value as Uint8Array,
  );
  const drawn = { key: scalar(key), coefficients, salt, keptSalt, ephemeralScalars: ephemeral.map(scalar) };
  return { ...dealt, deposit, drawn, shares, publicShares };
}

export async function registrations(): Promise<Vectors> {
  const made = await sampleRegistration();
  const { registration, drawn, shares, publicShares, deposit } = made;
  const code = await sampleRegistration('recovery code', CODE_PLACE);
  const given = { fleet: FLEET_GIVEN, place: placeGiven(PLACE), generation: 1, ...deposit, ...drawn };
  const nodes = FLEET_GIVEN.nodes.map((node, i) => (i === 1 ? { ...node, sealing: 'x963' as const } : node));
  const mixed = await sampleRegistration(
    'x963',
    PLACE,
    makeFleet(FLEET.namespace, FLEET.quorum, FLEET.threshold, nodes),
  );
  const gone = dealTombstone(FLEET, PLACE, 2, POLICY, {
    random: recordedRandom('tombstone').random,
  }).registration;
  const moved = dealTombstone(
    FLEET,
    PLACE,
    2,
    POLICY,
    { random: recordedRandom('tombstone').random },
    hash(registration),
  ).registration;
  const read = (name: string, bytes: Uint8Array) =>
    run(name, { fleet: FLEET_GIVEN, registration: bytes }, () => {
      const { slot, generation, digest, core } = parseRegistration(bytes, FLEET);
      return {
        slot,
        generation,
        digest,
        tombstone: core.tombstone,
        unlockKey: core.unlockKey,
        ownerKey: core.ownerKey,
        kdf: core.kdf,
      };
    });
  const changed = (at: number, byte: number) => registration.map((old, i) => (i === at ? byte : old));
  return {
    about:
      'A registration dealt, sealed and encoded; registrations read ("Make a registration"; formats.md, "Registration").',
    cases: [
      await run('a passcode', given, () => ({
        shares,
        publicShares,
        core: hash(coreOf(parseRegistration(registration, FLEET))),
        registration,
      })),
      await run(
        'a recovery code',
        { ...given, place: placeGiven(CODE_PLACE), ...code.deposit, ...code.drawn },
        () => ({
          shares: code.shares,
          publicShares: code.publicShares,
          core: hash(coreOf(parseRegistration(code.registration, FLEET))),
          registration: code.registration,
        }),
      ),
      await run(
        'a node that seals by x963',
        { ...given, ...mixed.drawn, fleet: { ...FLEET_GIVEN, nodes } },
        () => ({
          shares: mixed.shares,
          publicShares: mixed.publicShares,
          core: hash(coreOf(parseRegistration(mixed.registration, FLEET))),
          registration: mixed.registration,
        }),
      ),
      await read('read again', registration),
      await read('a share that is sealed by x963', mixed.registration),
      await read(
        'a share of an unknown sealing suite',
        changed(2 + coreOf(parseRegistration(registration, FLEET)).length, 3),
      ),
      await read('a deletion', gone),
      await read('a deletion that names the fleet where the key is now', moved),
      await read('another suite', changed(28, 9)),
      await read('another fleet', changed(40, 9)),
      await read('a byte too many', Uint8Array.of(...registration, 0)),
      await read('a byte too few', registration.subarray(0, -1)),
    ],
  };
}
