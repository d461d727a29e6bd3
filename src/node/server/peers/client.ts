/**
 * The connections to the other nodes. Each node is a `MemberPort` over kept-alive connections with mutual TLS
 * 1.3. A connection trusts only the identity key that the fleet entry names for that node, so no other node
 * of the fleet can take its place. Calls of `ask` share one stream (stream/frames.ts). Everything else goes
 * as HTTP requests, so that no page of a feed delays a vote.
 *
 * A `HoldfastError` is a refusal by the other node. All other failures are `Unreachable` with a reason: no
 * connection, no answer in time, an invalid answer, or too many waiting calls.
 */

import { type Address, HttpClient } from '#platform/http';
import { requestId } from '#platform/server';
import { connectorOver, type TlsCredentials } from '#platform/tls';
import { decodeJson, encodeText, errorBody, REQUEST_ID_HEADER, traceparentOf } from '#protocol/api';
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import type { StatementRequest } from '#protocol/member';
import { PEER_REPLY_BYTES_MAX, type PeerOperation, peerOperations } from '#protocol/peers';
import type { Output } from '#protocol/schema';
import type { Signed } from '#protocol/statements';
import type { WithdrawalVotes } from '#protocol/votes';
import { encodeCaller, toPeerRequest } from '../../core/login/request-codec.ts';
import type { MemberPort, PeersPort } from '../../core/member/ports.ts';
import { catchUpReadBytes } from '../monitoring/traffic.ts';
import type { PeerClocks } from './clock-skew.ts';
import { type Answer, type Call, StreamOpener } from './stream/client.ts';
import { STOPPING } from './stream/frames.ts';
import { anchorOf } from './trust.ts';

export interface PeerClientOptions {
  readonly fleet: Fleet;
  readonly self: Id;
  /** The addresses of all other nodes. */
  readonly addresses: ReadonlyMap<Id, Address>;
  readonly credentials: TlsCredentials;
  readonly connectionsMax: number;
  /** Maximum number of running and waiting calls to one peer. */
  readonly inFlightMax: number;
  readonly callLimitMs: number;
  readonly clocks: PeerClocks;
}

export interface Peers extends PeersPort {
  /**
   * Returns the bundle that a peer serves, if it differs from `have` (zeros for none). The bundle is not
   * verified.
   */
  bundle(node: Id, have: Id, signal: AbortSignal): Promise<string | undefined>;
  sendSpares(
    node: Id,
    spares: readonly Signed[],
    signal: AbortSignal,
    withdrawals?: readonly WithdrawalVotes[],
  ): Promise<unknown>;
  close(): Promise<void>;
}

/** The peer gave no valid answer. */
class Unreachable extends Error {
  override readonly name = 'Unreachable';
}

/** @throws `configuration` if the address of a node is missing */
export async function connectPeers(options: PeerClientOptions): Promise<Peers> {
  const { fleet, self, addresses } = options;
  const others = fleet.nodes.filter(({ id }) => id !== self);
  const connections = new Map<Id, PeerConnection>();
  for (const node of others) {
    const address =
      addresses.get(node.id) ??
      fail('configuration', 'peers: the address of a node is missing', { node: node.id });
    connections.set(node.id, new PeerConnection(node.id, await anchorOf(node), address, options));
  }
  const connectionTo = (node: Id) =>
    connections.get(node) ?? fail('alarm', 'a node tried to call a peer outside its fleet');
  return {
    at: (node, signal) => memberOver(connectionTo(node), signal),
    bundle: async (node, have, signal) => (await connectionTo(node).call('bundle', { have }, signal)).bundle,
    sendSpares: (node, spares, signal, withdrawals) =>
      connectionTo(node).call('spares', { spares, ...(withdrawals?.length && { withdrawals }) }, signal),
    close: async () => {
      await Promise.all([...connections.values()].map((connection) => connection.close()));
    },
  };
}

/** Caches the JSON of a request, because a coordinator sends the same request to every member. */
const encoded = new WeakMap<StatementRequest, string>();

function encodeQuestion(ask: StatementRequest): string {
  const text = encoded.get(ask) ?? encodeRequest('ask', toPeerRequest(ask));
  encoded.set(ask, text);
  return text;
}

function encodeRequest<Op extends PeerOperation>(operation: Op, request: RequestTo<Op>): string {
  return encodeText<unknown>(peerOperations[operation].request, request);
}

function memberOver(connection: PeerConnection, signal: AbortSignal): MemberPort {
  return {
    ask: (ask) => connection.send('ask', encodeQuestion(ask), signal),
    cancel: (place, cancelled) => connection.call('cancel', { place, cancelled }, signal),
    events: (ask) => connection.call('events', encodeCaller(ask), signal),
    teach: async (proof) => {
      await connection.call('teach', { proof }, signal);
    },
    proofOf: async (slot) => (await connection.call('proof', { slot }, signal)).proof,
    changes: (after, limit, brief) =>
      connection.call('changes', { after, limit, ...(brief && { brief }) }, signal),
    counters: (hello, page) => connection.call('counters', { hello, page }, signal),
    inventory: (after, limit) => connection.call('inventory', { limit, ...(after && { after }) }, signal),
  };
}

type RequestTo<Op extends PeerOperation> = Output<(typeof peerOperations)[Op]['request']>;
type ReplyOf<Op extends PeerOperation> = Output<(typeof peerOperations)[Op]['reply']>;

const CATCH_UP: ReadonlySet<PeerOperation> = new Set(['changes', 'proof']);

/** Idle timeout of a connection. It is longer than a connection in use ever stays idle. */
const IDLE_MS = 120_000;

class PeerConnection {
  readonly #client: HttpClient;
  readonly #origin: string;
  /** The HTTP requests that run or wait. */
  readonly #pending = new Set<Promise<unknown>>();
  readonly #opener: StreamOpener;
  readonly #node: Id;
  readonly #options: PeerClientOptions;
  #inFlight = 0;

  /** @param ca the trust anchor of the node */
  constructor(node: Id, ca: string, { host, port }: Address, options: PeerClientOptions) {
    const { connectionsMax, callLimitMs, credentials } = options;
    const origin = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
    // The name in the TLS certificate does not matter. The only trust anchor is the identity key of this
    // node.
    const connect = connectorOver(() => ({ ...credentials.current(), ca, minVersion: 'TLSv1.3' }), {
      limitMs: callLimitMs,
      idleLimitMs: IDLE_MS,
      name: 'any',
    });
    this.#node = node;
    this.#options = options;
    this.#opener = new StreamOpener(origin, connect, callLimitMs);
    this.#origin = origin;
    this.#client = new HttpClient({
      connect,
      connectionsMax,
      idleMs: 60_000,
      bytesMax: PEER_REPLY_BYTES_MAX,
    });
  }

  call<Op extends PeerOperation>(
    operation: Op,
    request: RequestTo<Op>,
    stop: AbortSignal,
  ): Promise<ReplyOf<Op>> {
    return this.send(operation, encodeRequest(operation, request), stop);
  }

  async send<Op extends PeerOperation>(
    operation: Op,
    request: string,
    stop: AbortSignal,
  ): Promise<ReplyOf<Op>> {
    const { inFlightMax, callLimitMs } = this.#options;
    if (stop.aborted) throw new Unreachable(ABANDONED);
    if (this.#inFlight >= inFlightMax)
      throw new Unreachable(`${this.#inFlight} calls to it are already waiting`);
    this.#inFlight += 1;
    const id = requestId();
    const traceparent = id === undefined ? '' : traceparentOf(id);
    const stream = operation === 'ask' ? this.#opener.stream : undefined;
    const call = stream?.request(traceparent, request) ?? this.#post(operation, traceparent, request);
    // Use a plain timer and listener, because AbortSignal.any and AbortSignal.timeout cost as much as the
    // rest of the call.
    const abandon = () => call.abort(new Unreachable(ABANDONED));
    const timeout = setTimeout(() => call.abort(new Unreachable('it did not answer in time')), callLimitMs);
    stop.addEventListener('abort', abandon);
    try {
      const answer = await call.answer;
      if (CATCH_UP.has(operation)) catchUpReadBytes.inc(answer.json.length);
      return read(answer, peerOperations[operation].reply) as ReplyOf<Op>;
    } catch (error) {
      throw explain(error);
    } finally {
      clearTimeout(timeout);
      stop.removeEventListener('abort', abandon);
      this.#inFlight -= 1;
    }
  }

  #post(operation: PeerOperation, traceparent: string, body: string): Call {
    const aborted = new AbortController();
    const headers = {
      'content-type': 'application/json',
      ...(traceparent && { [REQUEST_ID_HEADER]: traceparent }),
    };
    const sentMs = Date.now();
    const { stream } = this.#opener;
    const answer: Promise<Answer> = this.#client
      .read(`${this.#origin}/peer/v1/${operation}`, { method: 'POST', headers, body, signal: aborted.signal })
      .then(
        (response) => {
          this.#options.clocks.record(this.#node, response.headers.date, sentMs, Date.now());
          this.#opener.keepOpen();
          return { status: response.status, json: response.body.toString() };
        },
        (error) => {
          // If the peer's machine is gone, the stream still looks open and would lose the next vote, so
          // retire it. An aborted call counts only if it reads the feed. Other calls are also aborted when a
          // conversation ends, which says nothing about the peer.
          if (!aborted.signal.aborted || operation === 'changes') stream?.retire();
          throw error;
        },
      )
      .finally(() => this.#pending.delete(answer));
    this.#pending.add(answer);
    return { answer, abort: (why) => aborted.abort(why) };
  }

  async close(): Promise<void> {
    await Promise.all([this.#opener.close(), Promise.allSettled(this.#pending)]);
    await this.#client.close();
  }
}

function read({ status, json }: Answer, reply: Parameters<typeof decodeJson<unknown>>[0]): unknown {
  if (status === STOPPING.status && json === STOPPING.json) throw new Unreachable('it is stopping');
  if (status === 200) return decodeReply(() => decodeJson(reply, JSON.parse(json), 'the answer'));
  const { error } = decodeReply(() => decodeJson(errorBody, JSON.parse(json), 'the answer'));
  return fail(error.code, error.message, error.evidence);
}

function decodeReply<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new Unreachable('its answer is not as documented', { cause: error });
  }
}

const ABANDONED = 'nobody waits for its answer any more';
const WRONG_IDENTITY =
  'its TLS certificate does not match the identity key that the fleet entry names for it';
const CLOSED =
  'it closed the connection: if it did so at once, it does not accept the TLS certificate of this node';
const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens at its address',
  EMFILE: 'this node has no free file descriptors',
  ENOTFOUND: 'its host name does not resolve',
  EHOSTUNREACH: 'there is no route to its address',
  ETIMEDOUT: 'it does not answer at its address',
  STREAM_ENDED: 'its stream ended or broke before it answered',
  'token-unavailable': 'the token of this node does not sign the TLS handshake',
  EPIPE: CLOSED,
  ECONNRESET: CLOSED,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'it wants a TLS certificate of a node of its fleet',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'what listens at its address does not speak TLS',
  ERR_SSL_WRONG_VERSION_NUMBER: 'what listens at its address does not speak TLS 1.3',
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: 'what listens at its address does not speak TLS 1.3',
  CERT_HAS_EXPIRED: 'its TLS certificate has expired: it was not restarted, or a clock is wrong',
  CERT_NOT_YET_VALID: 'its TLS certificate is not valid yet: a clock is wrong',
  CERT_SIGNATURE_FAILURE: WRONG_IDENTITY,
  SELF_SIGNED_CERT_IN_CHAIN: WRONG_IDENTITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: WRONG_IDENTITY,
  UNABLE_TO_GET_ISSUER_CERT: WRONG_IDENTITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: WRONG_IDENTITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: WRONG_IDENTITY,
};

function explain(error: unknown): Error {
  if (error instanceof HoldfastError || error instanceof Unreachable) return error;
  const { name, code = name } = error as { name: string; code?: string };
  return new Unreachable(`${REASONS[code] ?? 'the connection failed'} (${code})`, { cause: error });
}
