/**
 * A node whose host an attacker controls: they know its token's PIN and run their own program. It signs what
 * it likes with its identity key, certifies a TLS key of its own, talks to the other nodes, and answers them.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { openSigners, type Signers } from '../../../src/hsm/pkcs11/signers.ts';
import type { TenantConfig } from '../../../src/node/core/config/tenants.ts';
import { accessTokenVerifier } from '../../../src/node/core/login/access-token.ts';
import type { MemberPort } from '../../../src/node/core/member/ports.ts';
import { issueLeaf } from '../../../src/node/core/tls.ts';
import { connectPeers, type Peers } from '../../../src/node/server/peers/client.ts';
import { comparePeerClocks } from '../../../src/node/server/peers/clock-skew.ts';
import { startPeerListener } from '../../../src/node/server/peers/listener.ts';
import type { Listener } from '../../../src/platform/http/listen.ts';
import type { TlsCredentials } from '../../../src/platform/tls/credentials.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { activeFleet } from '../../../src/protocol/fleet/entry.ts';
import { encodeMessage, type Message, type MessageType } from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import { forwardTo, memoryLogger, newPair, unpublished, vaultOf } from '../../node/server/http/fleet.ts';
import { issuerWith } from '../../node/server/http/passes.ts';
import type { TestFleet } from '../fleet.ts';
import { accountsFile } from '../raw.ts';

const CALLS = { connectionsMax: 4, inFlightMax: 100, callLimitMs: 20_000 };
const LISTENER = {
  connectionsMax: 100,
  strangersPerAddressMax: 100,
  handshakeLimitMs: 5000,
  requestLimitMs: 5000,
};

export class Traitor {
  readonly id: Id;
  readonly credentials: TlsCredentials;
  readonly #fleet: TestFleet;
  readonly #name: string;
  readonly #signers: Signers;
  #listener: Listener | undefined;
  #peers: Peers | undefined;

  private constructor(fleet: TestFleet, name: string, id: Id, signers: Signers, credentials: TlsCredentials) {
    this.id = id;
    this.credentials = credentials;
    this.#fleet = fleet;
    this.#name = name;
    this.#signers = signers;
  }

  /**
   * Replaces the node's own program. One process can run one traitor, because SoftHSM reads its configuration
   * once.
   */
  static async of(fleet: TestFleet, node: number): Promise<Traitor> {
    const name = `node-${node}`;
    const folder = join(fleet.folder, name);
    await fleet.stop(node);
    process.env['SOFTHSM2_CONF'] = join(folder, 'softhsm2.conf');
    const { module, label } = fleet.config(name)['token'] as { module: string; label: string };
    const pin = new Secret(readFileSync(join(folder, 'pin'), 'utf8').trim());
    const signers = await openSigners({ module, label, pin }, [NODE_KEYS.identity]);
    const { id } = activeFleet(fleet.entry, { allowSimulated: true }).fleet.nodes[node - 1] ?? never();
    const tls = newPair();
    const sign = (bytes: Uint8Array) => signers.sign(NODE_KEYS.identity, bytes);
    const cert = await issueLeaf({ node: id, tlsKey: tls.publicKey, sign, clock: Date.now });
    const key = tls.privateKey.export({ format: 'pem', type: 'pkcs8' });
    return new Traitor(fleet, name, id, signers, {
      current: () => ({ cert, key }),
      onRenewal: () => undefined,
    });
  }

  /** A statement with this node's valid signature, whoever it names as signer. */
  async says<T extends MessageType>(
    type: T,
    message: Omit<Message<T>, 'fleet' | 'signer'> & { signer?: Id },
  ): Promise<Signed> {
    const bytes = encodeMessage(type, {
      fleet: this.#fleetOf().id,
      signer: this.id,
      ...message,
    } as unknown as Message<T>);
    return { bytes, signature: await this.#signers.sign(NODE_KEYS.identity, bytes) };
  }

  /** Another node's peer listener, which accepts this one as a peer. */
  async at(node: number): Promise<MemberPort> {
    const peers = this.#fleet.config(this.#name)['peers'] as Record<string, string>;
    const { nodes } = this.#fleetOf();
    const addresses = new Map(
      Object.entries(peers).map(([name, address]) => {
        const [host = '', port = ''] = address.split(':');
        return [nodes[Number(name.slice('node-'.length)) - 1]?.id ?? never(), { host, port: Number(port) }];
      }),
    );
    this.#peers ??= await connectPeers({
      fleet: this.#fleetOf(),
      self: this.id,
      addresses,
      credentials: this.credentials,
      clocks: comparePeerClocks(() => undefined),
      ...CALLS,
    });
    return this.#peers.at(nodes[node - 1]?.id ?? never(), AbortSignal.timeout(60_000));
  }

  /** Answers the other nodes at this node's address from now on. */
  async serve(member: Partial<MemberPort>): Promise<void> {
    const { host, port } = this.#fleet.config(this.#name)['peer'] as { host?: string; port: number };
    const [{ name: tenant, accountServices }] = this.#fleet.config(this.#name)['tenants'] as [TenantConfig];
    const { issuer, audience } = accountServices[0] as TenantConfig['accountServices'][number];
    const { kty, crv, x, y, kid } = accountsFile(this.#fleet, 'data', 'signing-key.json') as Record<
      string,
      string
    >;
    const jwks = {
      keys: [{ kty: kty ?? '', crv: crv ?? '', x: x ?? '', y: y ?? '', kid: kid ?? '', alg: 'ES256' }],
    };
    const accessTokens = accessTokenVerifier(
      this.#fleet.entry.namespace,
      [issuerWith(jwks, { issuer, audience, tenant })],
      Date.now,
    );
    const vault = vaultOf(this.#fleetOf(), { id: this.id } as never, member);
    const address = { host: host ?? '127.0.0.1', port };
    const { logger } = memoryLogger();
    await this.#listener?.close(100);
    this.#listener = await startPeerListener(vault, {
      address,
      credentials: this.credentials,
      accessTokens,
      forward: forwardTo(vault, accessTokens),
      publication: unpublished,
      logger,
      ...LISTENER,
    });
  }

  async close(): Promise<void> {
    await this.#peers?.close();
    await this.#listener?.close(100);
    await this.#signers.close();
  }

  #fleetOf() {
    return activeFleet(this.#fleet.entry, { allowSimulated: true }).fleet;
  }
}

function never(): never {
  throw new Error('there is no such node');
}
