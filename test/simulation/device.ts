/**
 * A device with a login. It runs the client's machines one at a time, with a memo that survives when the
 * device is switched off.
 */
import type { Id } from '../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import type {
  Call,
  CallResult,
  Client,
  ClientEffect,
  ClientMachine,
  PendingOperations,
} from '../../src/protocol/quorum/client/effects.ts';
import type { RecoveredByPasskey } from '../../src/protocol/quorum/client/passkey.ts';
import { type Recovered, recover } from '../../src/protocol/quorum/client/recover.ts';
import type { Caller } from '../../src/protocol/quorum/requests.ts';
import { UNLIMITED_GUESSES } from '../../src/protocol/registration/policy.ts';
import { type SlotAddress, slotId } from '../../src/protocol/registration/slot.ts';
import type { Signed } from '../../src/protocol/statements/signed.ts';
import { signMessage } from '../../src/protocol/statements/signed.ts';
import type { Deal, SigningKey } from './cryptography.ts';
import type { Simulation } from './simulation.ts';

const CALL_LIMIT_MS = 6000;
const REQUEST_SECONDS = 120;

/** What a person wants from one operation. */
export interface Intent {
  readonly passcode: string;
  /** What to deal if the operation deals a registration. */
  readonly tombstone: boolean;
  readonly authorised: boolean;
}

export type Outcome<T> = { readonly result: T } | { readonly failed: 'switched off' | HoldfastError };

export class Device {
  readonly name: string;
  readonly place: SlotAddress;
  readonly key: SigningKey;
  readonly owner: string;
  /** The durable memo of each slot. */
  pending: PendingOperations = {};
  readonly #simulation: Simulation;
  #through: number;
  busy = false;

  constructor(simulation: Simulation, owner: string, name: string, place: SlotAddress) {
    this.#simulation = simulation;
    this.owner = owner;
    this.name = name;
    this.place = place;
    this.key = simulation.keys.make(`client ${name}`);
    this.#through = simulation.world.chance.below(simulation.nodes.length);
  }

  get caller(): Caller {
    return {
      place: this.place,
      clientKey: this.key.publicKey,
      clientKeyId: this.key.id,
      accessToken: new Secret('pass'),
    };
  }

  get client(): Client {
    return {
      fleet: this.#simulation.machines.fleetOfClients(this.#simulation.fleet),
      place: this.place,
      verify: this.#simulation.keys.verify,
    };
  }

  /** Opens this way in. @param passcode the passcode or code, or the value that a passkey gives */
  open(passcode: string): ClientMachine<Recovered | RecoveredByPasskey> {
    const { client, owner, key, place } = this;
    return place.method.kind === 'passkey'
      ? this.#simulation.passkeys.open(client, owner, key.id, passcode)
      : recover(client);
  }

  /** Runs a machine of the client to its end, or until the device is switched off. */
  run<T>(machine: ClientMachine<T>, intent: Intent, done: (outcome: Outcome<T>) => void): void {
    this.busy = true;
    const finish = (outcome: Outcome<T>) => {
      this.busy = false;
      done(outcome);
    };
    const go = (input: unknown): void => {
      try {
        let step = machine.next(input);
        while (!step.done) {
          if (this.#simulation.faults.killsDeviceNow()) {
            const at = step.value.kind;
            this.#simulation.eventLog.count(`device switched off before ${at}`);
            this.#simulation.eventLog.tell(this.name, () => `is switched off before ${at}`);
            return finish({ failed: 'switched off' });
          }
          if (step.value.kind === 'call') return this.#call(step.value.call, go);
          step = machine.next(this.#perform(step.value, intent));
        }
        finish({ result: step.value });
      } catch (error) {
        if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
        finish({ failed: error });
      }
    };
    go(undefined);
  }

  sign(fields: Omit<ClientEffect & { kind: 'request' }, 'kind'>): { request: Signed; nonce: Uint8Array } {
    const { world, fleet } = this.#simulation;
    const nonce = world.chance.bytes(32);
    const expiry = BigInt(Math.floor(world.now / 1000) + REQUEST_SECONDS);
    const request = signMessage(
      'client/request',
      { ...fields, fleet: fleet.id, signer: this.key.id, nonce, expiry },
      this.key.sign,
    );
    if (fields.operation === 'attempt') this.#simulation.asked(fields.digest, fields.attempt);
    return { request, nonce };
  }

  #perform(effect: Exclude<ClientEffect, { kind: 'call' }>, intent: Intent): unknown {
    const { vault, world, eventLog, checks } = this.#simulation;
    switch (effect.kind) {
      case 'recall':
        return this.pending;
      case 'keep':
        this.pending = effect.pending;
        return undefined;
      case 'request': {
        const { kind: _, ...fields } = effect;
        return this.sign(fields);
      }
      case 'owners':
        return [];
      case 'turn':
        this.#through = (this.#through + 1) % this.#simulation.nodes.length;
        return undefined;
      case 'deal': {
        const deal = this.#deal(effect.generation, intent);
        const owner = intent.authorised ? { owner: deal.owner } : {};
        return { registration: deal.registration.bytes, sign: deal.unlock.sign, ...owner };
      }
      case 'precondition':
        return true;
      case 'blind': {
        const blind = effect.blind ?? world.chance.bytes(32);
        return { blind, element: vault.blind(intent.passcode, blind) };
      }
      case 'open': {
        const element = vault.blind(intent.passcode, effect.blind);
        const opening = vault.open(effect.registration, element, effect.answers);
        if (opening.opened !== undefined && this.pending.attempt !== undefined) {
          checks.succeeded(effect.registration.digest, this.pending.attempt.attempt);
        }
        const verdict = opening.opened ? 'right' : opening.sure ? 'wrong' : 'not to be told yet';
        eventLog.tell(this.name, () => `${effect.answers.length} answers: the passcode is ${verdict}`);
        return opening;
      }
    }
  }

  #deal(generation: number, intent: Intent): Deal {
    const { vault, eventLog, plan, passkeys } = this.#simulation;
    const { kind } = this.place.method;
    const policy = kind === 'passcode' ? plan.policy : { ...plan.policy, guesses: UNLIMITED_GUESSES };
    const credential = kind === 'passkey' &&
      !intent.tombstone && { credential: passkeys.credentialOf(this.owner, intent.passcode) };
    const deal = vault.deal({
      by: this.owner,
      device: this.name,
      place: this.place,
      generation,
      policy,
      ...intent,
      ...credential,
    });
    eventLog.tell(
      this.name,
      () => `deals ${deal.name} as generation ${generation}${deal.tombstone ? ', a tombstone' : ''}`,
    );
    this.#simulation.dealt(deal);
    return deal;
  }

  /** Sends the call through one node, and if that does not answer, through the next, until all were tried. */
  #call(call: Call, go: (heard: CallResult) => void, tried = 0): void {
    const { network, world, nodes } = this.#simulation;
    const to = nodes[this.#through] as (typeof nodes)[0];
    let over = false;
    const end = (heard: CallResult | undefined) => {
      if (over) return;
      over = true;
      if (heard !== undefined) return go(heard);
      this.#through = (this.#through + 1) % nodes.length;
      if (tried + 1 < nodes.length) this.#call(call, go, tried + 1);
      else go({ said: [], refused: [] });
    };
    network.send(undefined, to, { kind: 'call', call, caller: this.caller }, end);
    world.after(CALL_LIMIT_MS, () => end(undefined));
  }

  /** The registrations of this device that were just acknowledged under this generation. */
  finished(generation: number): Id[] {
    const deal = this.#simulation.deals.findLast(
      (one) => one.device === this.name && one.registration.generation === generation,
    );
    return deal === undefined ? [] : [deal.registration.digest];
  }

  get slot(): Id {
    return slotId(this.place);
  }
}
