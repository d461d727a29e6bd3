/** Fleets whose private keys the test holds, certificates of their nodes, and a vault that only answers. */
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import type { AccessTokenVerifier } from '../../../../src/node/core/login/access-token.ts';
import { authenticateRequest } from '../../../../src/node/core/login/request-codec.ts';
import type { MemberPort } from '../../../../src/node/core/member/ports.ts';
import { issueLeaf } from '../../../../src/node/core/tls.ts';
import type { PublicationPort, ServicePort } from '../../../../src/node/server/http/ports.ts';
import type { TlsCredentials } from '../../../../src/platform/tls/credentials.ts';
import { encode } from '../../../../src/protocol/base/schema.ts';
import { decodeText } from '../../../../src/protocol/codec/json.ts';
import { peerOperations } from '../../../../src/protocol/codec/peer-api.ts';
import { makeFleet } from '../../../../src/protocol/fleet/fleet.ts';

interface Pair {
  readonly privateKey: KeyObject;
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
}

export function newPair(): Pair {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const point = publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
  return { privateKey, publicKey: Uint8Array.from([2 + (point[64]! & 1), ...point.subarray(1, 33)]) };
}

export function newFleet(namespace = 'example.org/vault', size = 3) {
  const keys = Array.from({ length: size }, () => ({
    identity: newPair(),
    sealing: newPair(),
    tls: newPair(),
  }));
  const quorum = Math.floor(size / 2) + 1;
  const fleet = makeFleet(
    namespace,
    quorum,
    quorum,
    keys.map((node) => ({ identityKey: node.identity.publicKey, sealingKey: node.sealing.publicKey })),
  );
  return { fleet, nodes: fleet.nodes.map((node, i) => ({ ...node, ...keys[i]! })) };
}
export type TestNode = ReturnType<typeof newFleet>['nodes'][number];

export const signWith = (key: KeyObject) => async (bytes: Uint8Array) =>
  Uint8Array.from(sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }));

/** @param at when the certificate is made. It is valid for seven days. */
export async function credentialsOf(node: Pick<TestNode, 'id' | 'identity' | 'tls'>, at = Date.now()) {
  const leaf = (now: number) =>
    issueLeaf({
      node: node.id,
      tlsKey: node.tls.publicKey,
      sign: signWith(node.identity.privateKey),
      clock: () => now,
    });
  const key = node.tls.privateKey.export({ format: 'pem', type: 'pkcs8' });
  let cert = await leaf(at);
  const renewals: (() => void)[] = [];
  return {
    current: () => ({ cert, key }),
    onRenewal: (renewed) => void renewals.push(renewed),
    async renew(now: number) {
      cert = await leaf(now);
      for (const renewed of renewals) renewed();
    },
  } satisfies TlsCredentials & { renew: (now: number) => Promise<void> };
}

const absent = () => Promise.reject(new Error('not part of this test'));

/** Answers what a peer listener forwards, for a vault that has no core behind a socket. */
export function forwardTo({ fleet, member }: ServicePort, accessTokens: AccessTokenVerifier) {
  const { ask, changes } = peerOperations;
  return async (operation: 'ask' | 'changes', json: string) => {
    if (operation === 'changes') {
      const { after, limit, brief } = decodeText(changes.request, json, 'the body');
      return encode<unknown>(changes.reply, await member.changes(after, limit, brief));
    }
    const request = await authenticateRequest(decodeText(ask.request, json, 'the body'), fleet, accessTokens);
    return encode(ask.reply, await member.ask(request));
  };
}

/** @param member the answers of the vault behind the listener */
export function vaultOf(
  fleet: ServicePort['fleet'],
  self: TestNode,
  member: Partial<MemberPort>,
  rest: Partial<ServicePort> = {},
): ServicePort {
  const whole = {
    ask: absent,
    cancel: absent,
    events: absent,
    teach: absent,
    proofOf: absent,
    changes: absent,
    inventory: absent,
    counters: absent,
    ...member,
  };
  const operations = [
    'status',
    'register',
    'activate',
    'attempt',
    'confirm',
    'cancel',
    'events',
    'wait',
    'owners',
    'nonce',
    'assert',
  ] as const;
  const clients = Object.fromEntries(operations.map((name) => [name, absent])) as Record<
    (typeof operations)[number],
    typeof absent
  >;
  return {
    fleet,
    self: self.id,
    member: whole,
    clients,
    health: absent,
    shares: absent,
    catchUp: absent,
    ...rest,
  };
}

/** A node that serves nothing over the air. */
export const unpublished: PublicationPort = {
  served: undefined,
  offer: absent,
  signEntry: absent,
  live: absent,
};

export function memoryLogger() {
  const lines: { readonly fields: object; readonly message: string }[] = [];
  const add = (fields: object, message: string) => void lines.push({ fields, message });
  return { lines, logger: { debug: () => undefined, info: add, warn: add, error: add } };
}
