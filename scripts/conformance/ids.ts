/** Ids of fleets, nodes, accounts, slots and client keys. */
import type { Id } from '../../src/protocol/base/bytes.ts';
import { makeFleet } from '../../src/protocol/fleet/fleet.ts';
import { type Choice, homeOf } from '../../src/protocol/fleet/home.ts';
import { clientKeyId, clientKeyJwk } from '../../src/protocol/registration/client-key.ts';
import { accountId, type RecoveryMethodId, slotId } from '../../src/protocol/registration/slot.ts';
import { run, type Vectors } from './cases.ts';
import { ACCOUNT, CLIENT_KEY, FLEET_GIVEN, ISSUER, NAMESPACE, PLACE, SUBJECT } from './samples.ts';

export async function ids(): Promise<Vectors> {
  const { namespace, quorum, threshold, nodes } = FLEET_GIVEN;
  const fleet = (changed: Partial<typeof FLEET_GIVEN>) => {
    const given = { ...FLEET_GIVEN, ...changed };
    return {
      given: { fleet: given },
      gives: () => summary(makeFleet(given.namespace, given.quorum, given.threshold, given.nodes)),
    };
  };
  const fleets: readonly (readonly [string, ReturnType<typeof fleet>])[] = [
    ['a fleet of five', fleet({ namespace, quorum, threshold, nodes })],
    ['the same nodes in another order are another fleet', fleet({ nodes: nodes.toReversed() })],
    ['four nodes', fleet({ nodes: nodes.slice(1) })],
    ['a quorum that is no majority', fleet({ quorum: 2, threshold: 2 })],
    ['a threshold below the quorum', fleet({ threshold: 2 })],
  ];
  const accounts = [
    ['an account', SUBJECT],
    ['a subject that is not ASCII', '\u00c5sa'],
    ['a subject of 256 bytes', 'a'.repeat(256)],
  ] as const;
  const passkey: RecoveryMethodId = { kind: 'passkey', name: Uint8Array.of(7) };
  const methods: readonly RecoveryMethodId[] = [
    PLACE.method,
    { ...PLACE.method, kind: 'recovery-code' },
    passkey,
  ];
  return {
    about: 'Ids ("Account, slot and client key", "Several fleets"; formats.md, "Ids").',
    cases: [
      ...(await Promise.all(fleets.map(([name, { given, gives }]) => run(name, given, gives)))),
      ...(await Promise.all(
        accounts.map(([name, subject]) =>
          run(name, { namespace: NAMESPACE, issuer: ISSUER, subject }, () => ({
            account: accountId(NAMESPACE, ISSUER, subject),
          })),
        ),
      )),
      ...(await Promise.all(
        methods.map((method) =>
          run(
            `the slot of a ${method.kind}`,
            { tenant: PLACE.tenant, account: ACCOUNT, way: method },
            () => ({
              slot: slotId({ ...PLACE, method }),
            }),
          ),
        ),
      )),
      ...(await Promise.all(
        HOMES.map(([name, fleets]) =>
          run(name, { account: ACCOUNT, fleets }, () => ({
            home: homeOf({ fleets }, ACCOUNT)?.fleet.id ?? null,
          })),
        ),
      )),
      await run('the thumbprint of a client key', { clientKey: CLIENT_KEY.publicKey }, () => ({
        jwk: clientKeyJwk(CLIENT_KEY.publicKey),
        signer: clientKeyId(CLIENT_KEY.publicKey),
      })),
    ],
  };
}

const choice = (digit: string, state: Choice['state'], weight?: number): Choice => ({
  fleet: { id: digit.repeat(64) as Id },
  state,
  ...(weight !== undefined && { weight }),
});
const HOMES: readonly (readonly [string, readonly Choice[]])[] = [
  [
    'the home of an account among three fleets',
    [choice('a', 'active'), choice('b', 'active'), choice('c', 'active')],
  ],
  ['its home by weight', [choice('a', 'active', 2), choice('b', 'active', 30), choice('c', 'active')]],
  [
    'its home if the others take no new accounts',
    [choice('a', 'active', 0), choice('b', 'retiring', 100), choice('c', 'active')],
  ],
  ['no home', [choice('a', 'active', 0), choice('b', 'retired')]],
];

const summary = ({ id, nodes }: ReturnType<typeof makeFleet>) => ({
  fleet: id,
  nodes: nodes.map((node) => node.id),
});
