/**
 * Fills a stopped fleet with registrations, ten times as fast as clients would. The tokens count and sign each
 * one, and the stores get the records that a deposit leaves. All have the same shares, sealed anew for each.
 */
import { createCipheriv, createECDH, generateKeyPairSync, sign } from 'node:crypto';
import { Secret } from '#protocol/base';
import { KDF_MIN, PASSCODE } from '#protocol/registration';
import { compress } from '../../src/platform/openssl/curve.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { dealRegistration } from '../../src/protocol/device/make-registration.ts';
import type { ProvenRegistration } from '../../src/protocol/quorum/record.ts';
import { deal } from '../../src/protocol/registration/deal.ts';
import {
  encodeCore,
  encodeRegistration,
  parseRegistration,
  shareContext,
} from '../../src/protocol/registration/registration.ts';
import { encodePkcs8, wrappingKey } from '../../src/protocol/registration/seal.ts';
import { accountId } from '../../src/protocol/registration/slot.ts';
import { keyId, type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { BENCH_POLICY, INPUT } from './accounts.ts';
import { Child } from './child.ts';
import type { DevelopmentFleet } from './development-fleet.ts';
import type { Floor, Voted } from './fill-fleet-process.ts';
import { logProgress } from './report.ts';

const BATCH = 200;
/** RFC 5649, section 3. */
const KWP_IV = Uint8Array.fromHex('a65959a6');

type Deposit = Omit<ProvenRegistration, 'votes'>;

/**
 * Adds the accounts with the numbers from `from` up to, and without, `to`.
 * @returns the floor of the first node, which must have a spare, with the module of its configuration
 */
export async function fillFleet(at: DevelopmentFleet, from: number, to: number): Promise<Floor> {
  logProgress(`filling it up to ${to} slots`);
  const depositFor = await dealer(at);
  const nodes = at.layout.nodes.map(({ config, environment }) => ({
    config,
    child: Child.start(new URL('./fill-fleet-process.ts', import.meta.url), environment),
  }));
  const atAll = <T>(call: string, argument: unknown): Promise<T[]> =>
    Promise.all(nodes.map(({ child }) => child.call<T>(call, argument)));
  try {
    await Promise.all(nodes.map(({ child, config }) => child.call('open', config)));
    for (let first = from; first < to; first += BATCH) {
      const deposits = Array.from({ length: Math.min(BATCH, to - first) }, (_, i) => depositFor(first + i));
      const voted = await atAll<Voted[]>(
        'vote',
        deposits.map(({ registration }) => registration),
      );
      const partsOf = (i: number, part: keyof Voted): Signed[] =>
        voted.flatMap((all) => all[i]?.[part] ?? []);
      const proofs = deposits.map((deposit, i) => ({
        activeRegistration: { ...deposit, votes: partsOf(i, 'vote') },
        copies: partsOf(i, 'copy'),
      }));
      await atAll('keep', proofs);
    }
    await atAll('close', undefined);
    return (await nodes[0]?.child.call('floor', undefined)) as Floor;
  } finally {
    await Promise.all(nodes.map(({ child }) => child.end()));
  }
}

async function dealer({
  fleet: { fleet },
  profile,
}: DevelopmentFleet): Promise<(account: number) => Deposit> {
  const placeOf = (account: number) => ({
    tenant: profile.tenant,
    account: accountId(fleet.namespace, profile.accounts, `filled-${account}`),
    method: PASSCODE,
  });
  const deposit = { secret: new Secret(systemRandom(32)), input: INPUT, policy: BENCH_POLICY, kdf: KDF_MIN };
  const tools = { random: systemRandom, argon2id: async () => systemRandom(32) };
  const model = await dealRegistration(fleet, placeOf(0), 1, deposit, tools);
  const { shares, publicShares } = deal(
    fleet.threshold,
    fleet.nodes.map(({ sealingKey }) => sealingKey),
    systemRandom,
  );
  const common = { ...parseRegistration(model.registration, fleet).core, publicShares };
  const sealers = fleet.nodes.map((node, i) => {
    const ephemeral = createECDH('prime256v1');
    const ephemeralKey = compress(ephemeral.generateKeys());
    const shared = ephemeral.computeSecret(node.sealingKey);
    const plain = encodePkcs8(shares[i] as Secret<Uint8Array>);
    const { sealing = 'aes-cbc' } = node;
    return (core: Uint8Array) => {
      const key = wrappingKey(sealing, shared, shareContext(fleet, node, ephemeralKey, core));
      return {
        sealing,
        ephemeralKey,
        wrapped: createCipheriv('id-aes256-wrap-pad', key, KWP_IV).update(plain),
      };
    };
  });
  return (account) => {
    // A key of its own, because nodes cache the keys that they have parsed.
    const { publicKey, privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const unlockKey = compress(publicKey.export({ type: 'spki', format: 'der' }).subarray(-65));
    const core = encodeCore({ ...common, place: placeOf(account), unlockKey });
    const registration = encodeRegistration(
      core,
      sealers.map((seal) => seal(core)),
    );
    const { slot, generation, digest } = parseRegistration(registration, fleet);
    const head = { fleet: fleet.id, signer: keyId(unlockKey), slot, generation, digest };
    const byUnlockKey = (bytes: Uint8Array) => sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' });
    return { registration, activation: signMessage('unlock/activate', head, byUnlockKey) };
  };
}
