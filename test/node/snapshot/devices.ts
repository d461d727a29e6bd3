/** Devices with the real SDK. Their requests reach the operations of a node's server without a socket. */
import {
  type ConnectOptions,
  connect,
  type Fetch,
  type TextStorage,
  type Vault,
} from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { performerOf } from '../../../src/node/server/http/public-routes.ts';
import { fastVerify } from '../../../src/platform/openssl/verify.ts';
import {
  decodeJson,
  type Envelope,
  encodeText,
  envelope,
  type PublicOperation,
  type RequestOf,
  requests,
} from '../../../src/protocol/exports/api.ts';
import { Secret, toBase64url, utf8 } from '../../../src/protocol/exports/base.ts';
import {
  accountId,
  clientKeyId,
  type RecoveryMethodId,
  type SlotAddress,
} from '../../../src/protocol/exports/registration.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import type { TestFleet } from '../fleet.ts';

const NAME = 'test';
const YEAR_SECONDS = 365 * 86_400;
/** For its storage in memory and its cheap Argon2id. */
const defaults = new MemoryFleet();
const verify = fastVerify();

export const placeOf = (user: string, method: RecoveryMethodId): SlotAddress => ({
  tenant: NAME,
  account: accountId(NAME, NAME, user),
  method,
});

/** What lies between a device and the nodes. A test may change it at any time. */
export interface Network {
  /** After these the connection is lost. */
  requestsLeft: number;
  /** Whether the last of them loses its reply. */
  losesReply?: boolean;
  /** Whether the node that gets such a request cannot reach its peers meanwhile. */
  isStuck?: boolean;
  tamper?: ((answer: Envelope, site: number) => Envelope) | undefined;
}

/** The entry names the nodes of `first` node-0 and so on, and those of `next` next-0. */
interface Fleets {
  readonly entry: FleetEntry;
  readonly first: TestFleet;
  readonly next?: TestFleet | undefined;
}

export interface Device {
  readonly vault: Vault;
  readonly network: Network;
  readonly storage: TextStorage;
}

/** @param firstSite the node that it asks first, in place of a random one */
function fetchFrom(fleets: Fleets, user: string, network: Network, firstSite: number): Fetch {
  let offset: number | undefined;
  return async (url, init) => {
    const { hostname, pathname } = new URL(url);
    const named = Number(hostname.replace(/\D/g, ''));
    const nodes = hostname.startsWith('next') ? fleets.next! : fleets.first;
    offset ??= fleets.first.size + firstSite - named;
    const site = (named + offset) % nodes.size;
    if (!nodes.isUp(site) || network.requestsLeft <= 0) throw new TypeError('fetch failed');
    network.requestsLeft -= 1;

    const operation = pathname.replace('/v1/', '') as PublicOperation;
    const body = decodeJson<RequestOf<PublicOperation>>(
      requests[operation],
      JSON.parse(String(init.body)),
      'the body',
    );
    const { method, clientKey } = body;
    const caller = {
      place: placeOf(user, method),
      clientKey,
      clientKeyId: clientKeyId(clientKey),
      accessToken: new Secret(user),
    };
    const isLost = network.losesReply && network.requestsLeft <= 0;
    const isStuck = isLost && network.isStuck;
    if (isStuck) nodes.cut(site);
    const answer = await performerOf(nodes.service(site))(operation, body, caller).finally(() => {
      if (isStuck) nodes.join(site);
    });
    if (isLost) throw new TypeError('fetch failed');
    return new Response(encodeText(envelope, network.tamper?.(answer, site) ?? answer));
  };
}

/** @param storage that of a device on which the app starts again */
export async function newDevice(
  fleet: Fleets,
  user: string,
  firstSite = 0,
  storage = defaults.optionsFor(user).storage,
): Promise<Device> {
  const network: Network = { requestsLeft: Infinity };
  const vault = await connect({ ...optionsFor(fleet, user, network, firstSite), storage });
  return { vault, network, storage };
}

/** The options of a new device. */
export function optionsFor(
  fleet: Fleets,
  user: string,
  network: Network = { requestsLeft: Infinity },
  firstSite = 0,
): ConnectOptions {
  const exp = Math.floor(Date.now() / 1000) + YEAR_SECONDS;
  return {
    ...defaults.optionsFor(user),
    profile: { tenant: NAME, entry: fleet.entry.line, allowSimulated: true },
    login: ({ nonce }) =>
      `e30.${toBase64url(utf8(JSON.stringify({ iss: NAME, sub: user, exp, cnf: { jkt: nonce } })))}.`,
    fetch: fetchFrom(fleet, user, network, firstSite),
    clock: () => Date.now() + fleet.first.laterMs,
    verify,
  };
}
