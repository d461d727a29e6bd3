/**
 * A client that uses almost no CPU, so that the bench measures the fleet. It makes the registration and
 * blinds the passcode in advance, and does not verify, combine or open answers. It sends the same messages as
 * the real client, each with its own signature: status, register, activate; then status, attempt, confirm.
 * For each recovery it only makes two signatures with the client key and one with the unlock key.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Dispatcher } from 'undici';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { KDF_MIN, PASSCODE } from '#protocol/registration';
import { type Id, NO_ID, toBase64url } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { ACCEPTS_CHAINS } from '../../src/protocol/codec/client-api.ts';
import { dealRegistration } from '../../src/protocol/device/make-registration.ts';
import { blindInput } from '../../src/protocol/device/open-secret.ts';
import { activeFleet } from '../../src/protocol/fleet/entry.ts';
import { clientKeyId } from '../../src/protocol/registration/client-key.ts';
import { parseRegistration, type Registration } from '../../src/protocol/registration/registration.ts';
import { accountId } from '../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage, type Operation } from '../../src/protocol/statements/message.ts';
import { hash, keyId, type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { type Account, BENCH_POLICY, type BenchClient, INPUT } from './accounts.ts';
import { visitsOver } from './dispatchers.ts';
import type { FleetAccess } from './full-client.ts';
import { Refused } from './load.ts';

interface SignedJson {
  readonly signed: string;
  readonly signature: string;
}

interface Envelope {
  readonly said: readonly (SignedJson & { readonly node: Id })[];
  readonly refused: readonly { readonly refused: string }[];
  readonly votes?: readonly SignedJson[];
}

const toJson = ({ bytes, signature }: Signed): SignedJson => ({
  signed: toBase64url(bytes),
  signature: toBase64url(signature),
});
const LIFETIME_SECONDS = 120;
const RETRY_MS = 100;

/** @param issuer URL of the account service, which issued the access tokens */
export function rawClients(
  reach: FleetAccess,
  issuer: string,
): (account: Account, via: number) => Promise<BenchClient> {
  const entry = parseEntry(reach.entryLine);
  const { fleet, nodes } = activeFleet(entry, { allowSimulated: true });
  const visit = visitsOver(reach);
  return async ({ user, clientKey, accessToken }, via) => {
    const { origin } = new URL(nodes[via % nodes.length]?.url ?? '');
    const place = {
      tenant: reach.tenant,
      account: accountId(entry.namespace, issuer, user),
      method: PASSCODE,
    };
    const deposit = {
      secret: new Secret(systemRandom(32)),
      input: INPUT,
      policy: BENCH_POLICY,
      kdf: KDF_MIN,
    };
    const dealt = await dealRegistration(fleet, place, 1, deposit, {
      random: systemRandom,
      // Nothing opens this registration.
      argon2id: async () => systemRandom(32),
    });
    const registration = parseRegistration(dealt.registration, fleet);
    const { slot, digest, generation } = registration;
    const unlock = keyId(registration.core.unlockKey);
    const head = { fleet: fleet.id, signer: unlock, slot, generation, digest };
    const activation = toJson(signMessage('unlock/activate', head, dealt.sign));
    const { element } = blindInput(INPUT, systemRandom);
    const elementHash = hash(element);
    const caller = { way: { kind: 'passcode', name: '' }, clientKey: toBase64url(clientKey.publicKey) };
    const signer = clientKeyId(clientKey.publicKey);
    let [tried, givesUp] = [0, false];

    const post = async (dispatcher: Dispatcher, operation: Operation, own: object): Promise<Envelope> => {
      const beganMs = performance.now();
      const { statusCode, body } = await dispatcher
        .request({
          origin,
          method: 'POST',
          path: `/v1/${operation}`,
          headers: {
            accept: ACCEPTS_CHAINS,
            authorization: `Bearer ${(await accessToken()).reveal()}`,
            'content-type': 'application/json',
          },
          body: JSON.stringify({ ...caller, ...own }),
        })
        .catch((error: NodeJS.ErrnoException) => {
          // A node refuses a handshake by closing its connection.
          const isRefused = givesUp && operation === 'status' && error.code === 'ECONNRESET';
          throw isRefused ? new Refused(performance.now() - beganMs) : error;
        });
      const answer: unknown = await body.json();
      if (statusCode === 200) return answer as Envelope;
      const { code } = (answer as { error: { code: string } }).error;
      if (code !== 'overloaded') throw new Error(`${operation}: ${statusCode} ${code}`);
      if (givesUp) throw new Refused(performance.now() - beganMs);
      // A client that asked again at once would keep the nodes busy with refusals.
      await sleep(RETRY_MS * (1 + Math.random()));
      return post(dispatcher, operation, own);
    };
    const request = async (
      operation: Operation,
      about: Partial<Pick<Registration, 'generation' | 'digest'>>,
      attempt: number,
      body: Id,
    ) => {
      const expiry = BigInt(Math.floor(Date.now() / 1000) + LIFETIME_SECONDS);
      const what = { operation, slot, generation: 0, digest: NO_ID, ...about, attempt, body };
      const bytes = encodeMessage('client/request', {
        ...what,
        fleet: fleet.id,
        signer,
        nonce: systemRandom(32),
        expiry,
      });
      return toJson({ bytes, signature: await clientKey.sign(bytes) });
    };
    const enough = (operation: string, { said, refused }: Envelope): Envelope['said'] => {
      if (said.length >= fleet.quorum) return said;
      throw new Error(`${operation}: ${said.length} said, ${refused[0]?.refused ?? 'none refused'}`);
    };
    /** A refused request is sent again as it is, so that a crowd takes little of the nodes' cores. */
    let unanswered: { readonly signed: SignedJson; readonly untilMs: number } | undefined;
    const status = async (dispatcher: Dispatcher) => {
      if (unanswered === undefined || unanswered.untilMs < Date.now())
        unanswered = {
          signed: await request('status', {}, 0, NO_ID),
          untilMs: Date.now() + 500 * LIFETIME_SECONDS,
        };
      const answer = await post(dispatcher, 'status', { request: unanswered.signed });
      unanswered = undefined;
      return enough('status', answer);
    };
    const attempt = async (dispatcher: Dispatcher) => {
      const asked = await request('attempt', { generation, digest }, tried + 1, elementHash);
      const attempted = await post(dispatcher, 'attempt', { request: asked, element: toBase64url(element) });
      enough('attempt', attempted);
      tried += 1;
      return attempted;
    };
    const confirm = async (dispatcher: Dispatcher, { votes }: Envelope) => {
      const signed = toJson(signMessage('unlock/confirm', { ...head, attempt: tried }, dealt.sign));
      enough('confirm', await post(dispatcher, 'confirm', { confirmed: { confirm: signed, votes } }));
    };
    return {
      register: () =>
        visit(async (dispatcher) => {
          await status(dispatcher);
          const encoded = toBase64url(dealt.registration);
          const asked = await request('register', { generation, digest }, 0, digest);
          const votes = enough(
            'register',
            await post(dispatcher, 'register', { request: asked, registration: encoded }),
          );
          const activeRegistration = {
            registration: encoded,
            votes: votes.map(({ signed, signature }) => ({ signed, signature })),
            activation,
          };
          enough('activate', await post(dispatcher, 'activate', { standing: activeRegistration }));
        }),
      recover: (once = false) =>
        visit(async (dispatcher) => {
          givesUp = once;
          const [first] = await status(dispatcher);
          if (
            first &&
            decodeMessage('node/status', Uint8Array.fromBase64(first.signed, { alphabet: 'base64url' }))
              .tried > tried
          )
            throw new Error('a refused request cost a guess');
          await confirm(dispatcher, await attempt(dispatcher));
        }),
    };
  };
}
