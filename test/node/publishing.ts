/** A node's publication with its public listener, as tests of bundles and entries ask it. */

import { pino } from 'pino';
import { Agent } from 'undici';
import { Publication } from '../../src/node/core/fleet/publication.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import { startPublicListener } from '../../src/node/server/http/public-listener.ts';
import { createMetrics } from '../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../src/node/server/overload/admission.ts';
import { makeTlsCertificates } from '../../src/operator/local/certificates.ts';
import type { Listener } from '../../src/platform/http/listen.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { FleetEntry } from '../../src/protocol/fleet/entry.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { FRESHNESS_MS } from '../../src/protocol/trust/log-checks.ts';
import type { SignedEntry } from '../../src/protocol/trust/signed-entry.ts';
import { signAsNode, type World } from '../protocol/trust/world.ts';
import { calm } from './server/http/calm.ts';
import { newPair, vaultOf } from './server/http/fleet.ts';

export const CODE = 'cd'.repeat(32) as Id;
const tls = newPair();
const certificates = await makeTlsCertificates(
  [{ name: 'one', tlsKey: tls.publicKey }],
  Date.now() - 60_000,
  Date.now() + 3_600_000,
);
export const agent = new Agent({ connect: { ca: certificates.authority } });

interface Surroundings {
  readonly clock: () => number;
  readonly onInvalid: (why: string) => unknown;
  /** Whether clients learn the fleet's keys over the air. */
  readonly transparent: boolean;
}

/** The first node of the world's first fleet. */
export async function openPublication(
  world: World,
  first: SignedEntry,
  store: Store,
  { clock, onInvalid, transparent }: Surroundings,
): Promise<Publication> {
  const [{ fleet, nodes }] = first.entry.fleets as [FleetEntry['fleets'][number]];
  const [{ id: self, name, sealingKey, token }] = nodes as [(typeof nodes)[number]];
  const description = {
    ...token,
    manufacturer: 'Example',
    serial: '1',
    profile: 'example',
    sealings: ['aes-cbc'] as ['aes-cbc'],
  };
  return Publication.open({
    own: { self, name, sealingKey, description, measurement: CODE },
    fleet: fleet.id,
    pinned: first.entry,
    token: { sign: async (bytes) => signAsNode(nodes[0]!, bytes), counters: { sequence: 7n } as never },
    store,
    clock,
    policy: transparent
      ? { root: world.roots[0]!, minCosigners: 1, freshnessMs: FRESHNESS_MS, verify: verifyP256 }
      : undefined,
    onInvalid,
  });
}

export async function listenFor(
  publication: Publication,
  first: SignedEntry,
  clock: () => number,
): Promise<Listener> {
  const [{ fleet }] = first.entry.fleets as [FleetEntry['fleets'][number]];
  const vault = vaultOf(fleet, { id: fleet.nodes[0]!.id } as never, {});
  const cert = certificates.servers.get('one')!;
  return startPublicListener(
    {
      ...calm,
      vault,
      accessTokens: {} as never,
      limitTenant: async () => undefined,
      admission: new Admission(60_000),
      entryLine: first.entry.line,
      publication,
      token: { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 },
      clock,
    },
    {
      address: { host: '127.0.0.1', port: 0 },
      credentials: {
        current: () => ({ cert, key: tls.privateKey.export({ format: 'pem', type: 'pkcs8' }) }),
        onRenewal: () => undefined,
      },
      origins: [],
      proxies: [],
      requestsPerMinute: 1000,
      connectionsMax: 20,
      connectionsPerAddressMax: 20,
      requestLimitMs: 5000,
      logger: pino({ level: 'silent' }),
      meter: createMetrics(
        () => ({ state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 }),
        new Admission(60_000),
      ),
    },
  );
}
