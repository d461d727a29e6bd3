/** Makes valid requests about one account from steps, with the statements that members have signed so far. */

import { type Id, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { blindInput } from '../../../src/protocol/device/open-secret.ts';
import type { StatementRequest } from '../../../src/protocol/quorum/member/handler.ts';
import type { Cancelled, Confirmed, Proof, ProvenRegistration } from '../../../src/protocol/quorum/record.ts';
import type { Caller, SignedRequest } from '../../../src/protocol/quorum/requests.ts';
import { resyncNonce } from '../../../src/protocol/quorum/resync/list.ts';
import { PASSKEYS, RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import {
  encodeMessage,
  type Message,
  type MessageType,
  type Operation,
} from '../../../src/protocol/statements/message.ts';
import { hash, type Signed } from '../../../src/protocol/statements/signed.ts';
import type { Bench } from '../../protocol/quorum/bench.ts';
import { CREDENTIAL } from '../../protocol/statements/fixtures.ts';
import type { Deal, SigningKey } from '../../simulation/cryptography.ts';
import { GUESSES, Statements } from './statements.ts';
import { flipped, pick, type Step } from './step.ts';

const DEALS = [
  [1, false, {}],
  [2, false, {}],
  [2, false, { by: 'thief' }],
  [3, true, {}],
  [1, false, { method: RECOVERY_CODE, guesses: 0x7fff_ffff }],
  [1, false, { method: pick(PASSKEYS), guesses: 0x7fff_ffff, credential: CREDENTIAL }],
] as const;
const ELEMENTS = [1, 2].map((guess) => blindInput(new Secret(Uint8Array.of(guess)), systemRandom).element);
const NONCE = new Uint8Array(32);

/** Whether a request comes without its approval, statuses or acknowledgements. */
const isBare = ({ choice }: Step) => (choice & 2) !== 0;

export class Account {
  readonly said = new Statements();
  readonly #bench: Bench;
  readonly #caller: Caller;
  readonly #client: SigningKey;
  readonly #deals: Deal[] = [];

  constructor(bench: Bench, caller: Caller, client: SigningKey) {
    this.#bench = bench;
    this.#caller = caller;
    this.#client = { ...client, id: caller.clientKeyId };
  }

  deal(byte: number): Deal {
    const [generation, tombstone, rest] = pick(DEALS, byte);
    const at = byte % DEALS.length;
    this.#deals[at] ??= this.#bench.deal(generation, tombstone, {
      guesses: GUESSES,
      place: this.#caller.place,
      ...rest,
    });
    return this.#deals[at];
  }

  question(op: Exclude<StatementRequest['op'], 'poll'>, step: Step): StatementRequest {
    const { registration } = this.deal(step.deal);
    const { digest, core } = registration;
    const element = pick(ELEMENTS, step.choice);
    switch (op) {
      case 'register-vote': {
        const approval = !isBare(step) && {
          approval: this.#bench.replacing(this.deal(step.deal), this.deal(0)),
        };
        return { op, ...this.authorised('register', step, digest), registration, ...approval };
      }
      case 'activate':
        return { op, activeRegistration: this.#activeRegistration(step) };
      case 'attempt-vote':
        return {
          op,
          ...this.authorised('attempt', step, hash(element)),
          element,
          shown: isBare(step) ? [] : this.said.of('node/status', { digest }),
        };
      case 'answer':
        return { op, ...this.authorised('attempt', step, hash(element)), element, votes: this.#votes(step) };
      case 'confirm':
        return { op, confirmed: this.#confirmed(step) };
      case 'lock':
        return { op, place: core.place };
      case 'assert': {
        const assertion = {
          offered: [digest],
          nonces: [],
          authenticatorData: NONCE,
          clientData: NONCE,
          signature: NONCE,
        };
        return { op, ...this.authorised(op, step, hash(element)), element, assertion };
      }
      case 'hello':
        return { op, hello: this.hello(step), memory: this.#votes(step) };
      default:
        return { op, ...this.authorised(op, step) };
    }
  }

  /** @param asksForCounters whether the first member resynchronises */
  hello(step: Step, asksForCounters = false): Signed {
    const [{ key, sequence }] = this.#bench.members;
    const nonce = asksForCounters ? resyncNonce(NONCE) : NONCE;
    const fields = { nonce, found: sequence, started: sequence, readmitted: 0, measurement: NO_ID };
    // A later epoch would outlast this account, and change what the next input does.
    return this.#sign('node/hello', key, { ...step, damage: 'none' }, fields);
  }

  authorised(operation: Operation, step: Step, body: Id = NO_ID): SignedRequest {
    const expiry = BigInt(Math.floor(this.#bench.now.wallMs / 1000) + 60);
    const request = this.#sign('client/request', this.#client, step, {
      operation,
      body,
      nonce: NONCE,
      expiry,
    });
    return { caller: { ...this.#caller, place: this.deal(step.deal).registration.core.place }, request };
  }

  cancelled(step: Step): Cancelled {
    const { owner, registration } = this.deal(step.choice);
    return {
      by: registration.core.place,
      cancel: this.#sign('unlock/cancel', owner, step, { bySlot: registration.slot }),
    };
  }

  proof(step: Step): Proof {
    const { digest } = this.deal(step.deal).registration;
    return {
      ...(step.choice & 4 && { activeRegistration: this.#activeRegistration(step) }),
      ...(step.choice & 8 && { attempt: { votes: this.#votes(step) } }),
      ...(step.choice & 16 && { confirmation: this.#confirmed(step) }),
      ...(step.choice & 32 && { lock: this.said.of('node/lock-statement', { digest, tried: step.attempt }) }),
      ...(step.choice & 64 && { cancels: [this.cancelled(step)] }),
    };
  }

  /** The first member lies: it states a lock whatever its counters say, and keeps no promise. */
  stateFalseLock(step: Step): void {
    const [{ key, sequence }] = this.#bench.members;
    const fields = { cleared: Math.max(0, step.attempt - GUESSES), tried: step.attempt, sequence };
    this.said.add(this.#sign('node/lock-statement', key, { ...step, damage: 'none' }, fields));
  }

  #activeRegistration(step: Step): ProvenRegistration {
    const { registration, unlock } = this.deal(step.deal);
    const votes = this.said.of('node/register-vote', { digest: registration.digest });
    return {
      registration: registration.bytes,
      votes,
      activation: this.#sign('unlock/activate', unlock, step),
    };
  }

  #votes({ deal, attempt, choice }: Step): readonly Signed[] {
    return this.said.of('node/attempt-vote', {
      digest: this.deal(deal).registration.digest,
      attempt,
      element: hash(pick(ELEMENTS, choice)),
    });
  }

  #confirmed(step: Step): Confirmed {
    const { registration, unlock } = this.deal(step.deal);
    const acks = isBare(step)
      ? []
      : this.said.of('node/confirmation-ack', { digest: registration.digest, attempt: step.attempt });
    this.said.noteSuccess(registration.digest, step.attempt);
    return {
      confirm: this.#sign('unlock/confirm', unlock, step),
      votes: this.#votes(step),
      ...(acks.length > 0 && { acks }),
    };
  }

  #sign<T extends MessageType>(
    type: T,
    key: SigningKey,
    step: Step,
    fields: Partial<Message<T>> = {},
  ): Signed {
    const { slot, generation, digest } = this.deal(step.deal).registration;
    const about = {
      fleet: this.#bench.fleet.id,
      signer: key.id,
      slot,
      generation,
      digest,
      attempt: step.attempt,
    };
    const valid = encodeMessage(type, { ...about, ...fields } as Message<T>);
    const bytes = step.damage === 'signed' ? flipped(valid, step.where, step.value) : valid;
    return { bytes, signature: key.sign(bytes) };
  }
}
