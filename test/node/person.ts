/**
 * A person's client without HTTP. It runs the client's machines, and one node of a test fleet carries the
 * messages.
 */
import { createHash } from 'node:crypto';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { type ClientKey, generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { type Id, utf8 } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { parseEvents } from '../../src/protocol/codec/events.ts';
import { dealRegistration, dealTombstone } from '../../src/protocol/device/make-registration.ts';
import { blindInput, type ClientCrypto, openRegistration } from '../../src/protocol/device/open-secret.ts';
import type { Spares } from '../../src/protocol/fleet/spares.ts';
import { type Announced, cancel, type Objected } from '../../src/protocol/quorum/client/cancel.ts';
import { type Authority, type Deposited, deposit } from '../../src/protocol/quorum/client/deposit.ts';
import type {
  Call,
  CallResult,
  Client,
  ClientEffect,
  ClientMachine,
  NewRegistration,
} from '../../src/protocol/quorum/client/effects.ts';
import { type AccountEvents, fetchEvents } from '../../src/protocol/quorum/client/events.ts';
import { type Recovered, recover } from '../../src/protocol/quorum/client/recover.ts';
import { pushActivation, pushConfirmation } from '../../src/protocol/quorum/client/resend.ts';
import { fetchStatus, type SlotStatus } from '../../src/protocol/quorum/client/status.ts';
import type { Caller, SignedRequest } from '../../src/protocol/quorum/requests.ts';
import { clientKeyId } from '../../src/protocol/registration/client-key.ts';
import { DEFAULT_KDF } from '../../src/protocol/registration/kdf.ts';
import type { Policy } from '../../src/protocol/registration/policy.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import {
  accountId,
  PASSCODE,
  type RecoveryMethodId,
  type SlotAddress,
  slotId,
} from '../../src/protocol/registration/slot.ts';
import { encodeMessage, type Operation } from '../../src/protocol/statements/message.ts';
import { CREDENTIAL } from '../protocol/statements/fixtures.ts';
import type { TestFleet } from './fleet.ts';

multiplyWithOpenSsl();

export const POLICY: Policy = { guesses: 10, coolingOffSeconds: 3600, graceSeconds: 0 };

/** Weak hardening: Argon2id protects against somebody who holds t shares, and nobody here does. */
const tools: ClientCrypto = {
  random: systemRandom,
  argon2id: (password, salt) => new Uint8Array(createHash('sha256').update(password).update(salt).digest()),
};

/**
 * Browsers verify with registration/unlock.ts. test/platform/openssl/verify.test.ts checks that both agree.
 */
const verify = fastVerify();

const typed = (passcode: string) => new Secret(utf8(passcode));

export class Person {
  readonly place: SlotAddress;
  readonly slot: Id;
  /** The node that carries the messages first. */
  via = 0;
  /** Called before each call. Throws if no node would accept it. */
  refused: (op: Call['op']) => void = () => undefined;
  readonly #at: TestFleet;
  readonly #key: ClientKey;
  readonly #pendingStore = memoryPendingStore();
  readonly #client: Client;

  private constructor(at: TestFleet, key: ClientKey, place: SlotAddress) {
    this.place = place;
    this.slot = slotId(place);
    this.#at = at;
    this.#key = key;
    this.#client = { fleet: at.fleet, place, verify };
  }

  static async of(at: TestFleet, name: string, method: RecoveryMethodId = PASSCODE): Promise<Person> {
    const place = { tenant: 'tenant', account: accountId('test', 'issuer', name), method };
    return new Person(at, await generateClientKey(), place);
  }

  deposit(
    passcode: string,
    secret: Uint8Array,
    policy: Policy = POLICY,
    authority?: Authority,
  ): Promise<Deposited> {
    const credential = this.place.method.kind === 'passkey' ? CREDENTIAL : new Uint8Array();
    const made = { secret: new Secret(secret), input: typed(passcode), policy, kdf: DEFAULT_KDF, credential };
    const deal = (generation: number, spares: Spares) =>
      dealRegistration(this.#at.fleet, this.place, generation, made, tools, spares);
    return this.#drive(deposit(this.#client, { authority }), '', deal);
  }

  remove(authority: Authority): Promise<Deposited> {
    return this.#drive(deposit(this.#client, { authority }), '', (generation) =>
      dealTombstone(this.#at.fleet, this.place, generation, POLICY, tools),
    );
  }

  recover(passcode: string): Promise<Recovered> {
    return this.#drive(recover(this.#client), passcode);
  }

  status(): Promise<SlotStatus> {
    return this.#drive(fetchStatus(this.#client), '');
  }

  events(): Promise<AccountEvents> {
    return this.#drive(fetchEvents(this.#client), '');
  }

  cancel(announced: Announced, { registration, opened }: Authority): Promise<Objected> {
    return this.#drive(cancel(this.#client, announced, { registration, owner: opened.owner }), '');
  }

  async push(): Promise<boolean> {
    return (
      (await this.#drive(pushConfirmation(this.#client), '')) &&
      (await this.#drive(pushActivation(this.#client), ''))
    );
  }

  /** This person's request as a member receives it. */
  async authorised(
    operation: Operation,
    fields: { generation?: number; digest?: Id; attempt?: number; body?: Id } = {},
  ): Promise<SignedRequest> {
    const none = '0'.repeat(64) as Id;
    const { request } = await this.#request({
      kind: 'request',
      operation,
      slot: this.slot,
      generation: 0,
      digest: none,
      attempt: 0,
      body: none,
      ...fields,
    });
    return { caller: this.caller, request };
  }

  /** The unfinished deposit, as it is sent to be voted on. */
  async pending() {
    const { deposit: begun } = await this.#pendingStore.load(this.slot);
    const registration = parseRegistration(begun!.registration, this.#at.fleet);
    const { generation, digest } = registration;
    return { ...(await this.authorised('register', { generation, digest, body: digest })), registration };
  }

  get caller(): Caller {
    const { publicKey } = this.#key;
    return {
      place: this.place,
      clientKey: publicKey,
      clientKeyId: clientKeyId(publicKey),
      accessToken: new Secret('pass'),
    };
  }

  async #drive<T>(
    machine: ClientMachine<T>,
    passcode: string,
    deal?: (generation: number, spares: Spares) => Promise<NewRegistration> | NewRegistration,
  ): Promise<T> {
    let step = machine.next();
    while (!step.done) {
      let result: unknown;
      try {
        result = await this.#perform(step.value, passcode, deal);
      } catch (error) {
        step = machine.throw(error);
        continue;
      }
      step = machine.next(result);
    }
    return step.value;
  }

  async #perform(
    effect: ClientEffect,
    passcode: string,
    deal: ((generation: number, spares: Spares) => Promise<NewRegistration> | NewRegistration) | undefined,
  ): Promise<unknown> {
    switch (effect.kind) {
      case 'recall':
        return this.#pendingStore.load(this.slot);
      case 'keep':
        return this.#pendingStore.save(this.slot, effect.pending);
      case 'request':
        return this.#request(effect);
      case 'call':
        return this.#call(effect.call);
      case 'owners':
        return [];
      case 'turn':
        this.via = (this.via + 1) % this.#at.size;
        return undefined;
      case 'deal':
        return deal?.(effect.generation, effect.spares);
      case 'precondition':
        return true;
      case 'blind':
        return blindInput(typed(passcode), systemRandom, effect.blind);
      case 'open':
        return openRegistration(
          this.#at.fleet,
          effect.registration,
          typed(passcode),
          effect.blind,
          effect.answers,
          tools,
        );
    }
  }

  async #request({ kind: _, ...fields }: ClientEffect & { kind: 'request' }) {
    const nonce = systemRandom(32);
    const expiry = BigInt(Math.floor((Date.now() + this.#at.laterMs + this.#at.setAheadMs) / 1000) + 120);
    const bytes = encodeMessage('client/request', {
      ...fields,
      fleet: this.#at.fleet.id,
      signer: clientKeyId(this.#key.publicKey),
      nonce,
      expiry,
    });
    return { request: { bytes, signature: await this.#key.sign(bytes) }, nonce };
  }

  async #call(call: Call): Promise<CallResult> {
    this.refused(call.op);
    if (!this.#at.isUp(this.via)) return { said: [], refused: [] };
    const { clients, spares } = this.#at.service(this.via);
    const { caller } = this;
    switch (call.op) {
      case 'status':
        return {
          ...(await clients.status({ caller, request: call.request })),
          ...(spares && { spares: spares.statements }),
        };
      case 'wait':
        return clients.wait({ caller, request: call.request });
      case 'owners':
        return clients.owners({ caller, request: call.request });
      case 'nonce':
        return clients.nonce({ caller, request: call.request });
      case 'assert':
        return clients.assert({
          caller,
          request: call.request,
          element: call.element,
          assertion: call.assertion,
        });
      case 'register': {
        const { request, approval, copies } = call;
        const registration = parseRegistration(call.registration, this.#at.fleet);
        return clients.register({
          caller,
          request,
          registration,
          ...(approval && { approval }),
          ...(copies && { copies }),
        });
      }
      case 'activate':
        return clients.activate(call.activeRegistration, this.place, call.copies);
      case 'attempt':
        return clients.attempt({ caller, request: call.request, element: call.element, shown: call.shown });
      case 'confirm':
        return clients.confirm(call.confirmed, this.place);
      case 'cancel': {
        const { refused } = await clients.cancel(this.place, call.cancelled);
        return { said: [], refused };
      }
      case 'events': {
        const { reports, refused } = await clients.events({ caller, request: call.request });
        const feeds = reports.map(({ node, events: text }) => ({ node, text, events: parseEvents(text) }));
        return { said: reports, refused, feeds };
      }
    }
  }
}
