/**
 * A client on the bench. Its memo is in memory, and its calls go to the members that are up, or the test
 * answers them.
 */

import type { Id } from '../../../src/protocol/base/bytes.ts';
import type {
  Call,
  CallResult,
  Client,
  ClientEffect,
  ClientMachine,
  PendingOperations,
} from '../../../src/protocol/quorum/client/effects.ts';
import { isRefusal, type Reply } from '../../../src/protocol/quorum/requests.ts';
import { parseRegistration } from '../../../src/protocol/registration/registration.ts';
import { slotId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, type Signed } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import type { Bench, BenchMember } from './bench.ts';

export class Phone {
  readonly bench: Bench;
  readonly #deal: (generation: number) => Deal;
  up: readonly BenchMember[];
  pending: PendingOperations = {};
  passcode = '135790';
  /** Answers instead of the members where it returns something. */
  instead: (call: Call) => CallResult | undefined = () => undefined;
  /** What members of other fleets say of the account. */
  elsewhere: readonly Signed[] = [];
  calls: Call[] = [];
  switches = 0;
  #blinds = 0;

  constructor(bench: Bench, deal: (generation: number) => Deal) {
    this.bench = bench;
    this.up = bench.members;
    this.#deal = deal;
  }

  dealt(generation: number): Deal {
    return this.#deal(generation);
  }

  /** For calls of this kind, the phone gets only these members' statements. */
  receiveOnlyFrom(op: Call['op'], members: readonly BenchMember[]): void {
    this.instead = (call) => {
      if (call.op !== op) return undefined;
      const { said, ...rest } = this.relay(call);
      return { ...rest, said: said.filter(({ node }) => members.some(({ key }) => key.id === node)) };
    };
  }

  get client(): Client {
    return {
      fleet: this.bench.fleet,
      place: this.#deal(1).registration.core.place,
      verify: this.bench.keys.verify,
    };
  }

  run<T>(machine: ClientMachine<T>): T {
    this.calls = [];
    this.switches = 0;
    let step = machine.next();
    while (!step.done) step = machine.next(this.#perform(step.value));
    return step.value;
  }

  sent<K extends Call['op']>(op: K): Extract<Call, { op: K }>[] {
    return this.calls.filter((call): call is Extract<Call, { op: K }> => call.op === op);
  }

  #perform(effect: ClientEffect): unknown {
    const { vault } = this.bench;
    switch (effect.kind) {
      case 'recall':
        return this.pending;
      case 'keep':
        this.pending = effect.pending;
        return undefined;
      case 'request': {
        const { operation, slot, generation, digest, attempt, body } = effect;
        const { core } = this.#deal(1).registration;
        const about = { slot, generation, digest, core } as Deal['registration'];
        const { request } = this.bench.request(operation, about, attempt, body);
        return { request, nonce: decodeMessage('client/request', request.bytes).nonce };
      }
      case 'call':
        this.calls.push(effect.call);
        return this.instead(effect.call) ?? this.relay(effect.call);
      case 'owners':
        return this.elsewhere;
      case 'turn':
        this.switches += 1;
        return undefined;
      case 'deal': {
        const { registration, unlock, owner } = this.#deal(effect.generation);
        return { registration: registration.bytes, sign: unlock.sign, owner };
      }
      case 'precondition':
        return true;
      case 'blind': {
        this.#blinds += effect.blind === undefined ? 1 : 0;
        const blind = effect.blind ?? new Uint8Array(32).fill(this.#blinds);
        return { blind, element: vault.blind(this.passcode, blind) };
      }
      case 'open':
        return vault.open(effect.registration, vault.blind(this.passcode, effect.blind), effect.answers);
    }
  }

  /** Relays a call as an honest coordinator does. */
  relay(call: Call): CallResult {
    const caller = (request: Signed) => {
      const fields = decodeMessage('client/request', request.bytes);
      const { core } = this.#deal(1).registration;
      return {
        ...this.bench.request(
          fields.operation,
          { ...fields, core } as unknown as Deal['registration'],
          0,
          fields.body,
        ),
        request,
      };
    };
    const all = (request: (member: BenchMember) => Reply, members = this.up): CallResult =>
      collectReplies(members, request);
    switch (call.op) {
      case 'status': {
        const record = this.up[0]?.records.get(slotId(this.client.place));
        const { activeRegistration, lock } = record ?? {};
        const said = all((member) => member.handle({ op: 'status', ...caller(call.request) }));
        return { ...said, ...(activeRegistration && { activeRegistration }), ...(lock && { lock }) };
      }
      case 'register': {
        const registration = parseRegistration(call.registration, this.bench.fleet);
        const { request, approval, owners, resetOrder } = call;
        const shown = {
          ...(approval && { approval }),
          ...(owners && { owners }),
          ...(resetOrder && { resetOrder }),
        };
        return all((member) =>
          member.handle({ op: 'register-vote', ...caller(request), registration, ...shown }),
        );
      }
      case 'activate':
        return all((member) =>
          member.handle({ op: 'activate', activeRegistration: call.activeRegistration }),
        );
      case 'attempt': {
        const { element, shown } = call;
        const voted = all((member) =>
          member.handle({ op: 'attempt-vote', ...caller(call.request), element, shown }),
        );
        const votes = voted.said.slice(0, this.bench.fleet.quorum).map(({ signed }) => signed);
        if (votes.length < this.bench.fleet.quorum) return { ...voted, said: [] };
        return {
          ...all((member) => member.handle({ op: 'answer', ...caller(call.request), element, votes })),
          votes,
        };
      }
      case 'confirm':
        return all((member) => member.handle({ op: 'confirm', confirmed: call.confirmed }));
      case 'wait':
        return all((member) => member.handle({ op: 'wait', ...caller(call.request) }));
      case 'owners':
        return all((member) => member.handle({ op: 'owners', ...caller(call.request) }));
      case 'nonce':
        return all((member) => member.handle({ op: 'nonce', ...caller(call.request) }));
      case 'assert': {
        const { element, assertion } = call;
        return all((member) => member.handle({ op: 'assert', ...caller(call.request), element, assertion }));
      }
      case 'cancel':
      case 'events':
        throw new Error(`the bench relays no ${call.op}`);
    }
  }
}

/** A phone that deals each generation once. */
export function phoneOn(bench: Bench): Phone {
  const deals = new Map<number, Deal>();
  return new Phone(bench, (generation) => {
    const known = deals.get(generation) ?? bench.deal(generation);
    deals.set(generation, known);
    return known;
  });
}

export function collectReplies(
  members: readonly BenchMember[],
  request: (member: BenchMember) => Reply,
): CallResult {
  const replies = members.map((member) => ({ node: member.key.id, reply: request(member) }));
  return {
    said: replies.flatMap(({ node, reply }) => (isRefusal(reply) ? [] : [{ node, signed: reply }])),
    refused: replies.flatMap(({ node, reply }) => (isRefusal(reply) ? [{ node, refusal: reply }] : [])),
  };
}

/** The element of a guess. */
export const elementOf = (call: Extract<Call, { op: 'attempt' }>): Id => hash(call.element);
