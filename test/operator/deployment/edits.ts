/** Generates random edits to the deployment file of paper.ts, of the kinds that a running fleet allows. */
import * as fc from 'fast-check';

const atFirstSite = (keys: object) => ({ sites: [keys] });
const ACME = { email: 'ops@example.org' };

/** The possible edits, in groups. A generated file has at most one edit from each group. */
const GROUPS: readonly (readonly object[])[] = [
  [
    { tls: { caFile: 'other-ca.pem', caKeyFile: 'other-ca-key.pem' } },
    { tls: { caFile: null, caKeyFile: null, acme: ACME } },
    { tls: { caKeyFile: null, acme: { ...ACME, server: 'https://acme.example/dir' } } },
  ],
  [{ snapshots: { secrets: 'per-node' } }, { people: { signersHoldCards: true } }],
  [{ storePin: 'disk' }, atFirstSite({ storePin: 'disk' })],
  [
    { login: { clientId: 'other' } },
    { login: { audience: 'other' } },
    { login: { caFile: 'other-ca.pem' } },
    { login: { minWaitSeconds: 60 } },
    { login: { coolingOff: { expirySeconds: 86_400 } } },
    { login: { client: { scope: 'openid' } } },
  ],
  [
    atFirstSite({ url: 'https://north.example:9443' }),
    atFirstSite({ peer: 'inner.example:9444' }),
    atFirstSite({ metrics: '127.0.0.1:9465' }),
    atFirstSite({ node: { public: { requestsPerMinute: 60 } } }),
    atFirstSite({ node: { tokenSessions: 4 } }),
  ],
  [
    { node: { peerCalls: { connectionsMax: 8 } } },
    { node: { trace: { level: 'debug' } } },
    { profile: { webClient: 'https://vault.example' } },
    { snapshots: { keepDays: 7 } },
    { pages: 2, network: 'the office', people: { operator: { name: 'Ann' } } },
    { kubernetes: { disruptionBudget: true, siteGuard: true, prometheusOperator: {} } },
    { image: 'localhost/holdfast:2' },
  ],
];

export const EDITS: readonly object[] = GROUPS.flat();

export const someEdits: fc.Arbitrary<object[]> = fc
  .tuple(...GROUPS.map((group) => fc.option(fc.constantFrom(...group), { nil: undefined, freq: 2 })))
  .map((edits) => edits.flatMap((edit) => edit ?? []));

export const RUNTIMES: readonly object[] = ['systemd', 'compose', 'kubernetes'].map((runtime) => ({
  runtime,
  image: 'localhost/holdfast:1',
  kubernetes: { acmeSolver: { http01: {} } },
}));
