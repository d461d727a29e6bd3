/**
 * A node whose token does whatever the adversary wants. It signs anything with its own key, for any number,
 * twice. It says too much or too little, or answers wrongly. Otherwise it behaves, so that nobody notices.
 */

import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import type { StatementRequest } from '../../src/protocol/quorum/member/handler.ts';
import type { MemberRequest, Reply } from '../../src/protocol/quorum/requests.ts';
import { answerNonce } from '../../src/protocol/quorum/rollback-evidence.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage } from '../../src/protocol/statements/message.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

const TRICKS = ['behave', 'silent', 'sign', 'inflate', 'deflate', 'forget'] as const;

export class Compromised {
  readonly #simulation: Simulation;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** @returns its answer, or undefined for silence */
  async reply(node: Node, ask: StatementRequest): Promise<Reply | undefined> {
    const { world, eventLog } = this.#simulation;
    const trick = world.chance.pick(TRICKS);
    const said = this.#play(node, ask, trick);
    if (said !== undefined && said !== 'behave') {
      eventLog.count(`compromised: ${trick} ${ask.op}`);
      eventLog.tell(node.name, () => `cheats at ${ask.op}: ${trick}`);
      return said;
    }
    return trick === 'silent' ? undefined : node.member.ask(ask);
  }

  #play(node: Node, ask: StatementRequest, trick: (typeof TRICKS)[number]): Reply | undefined | 'behave' {
    if (trick === 'behave' || trick === 'silent') return undefined;
    const { fleet, world, vault } = this.#simulation;
    const head = { fleet: fleet.id, signer: node.id };
    const sequence = world.chance.happens(0.5) ? node.token.sequence : 0xffff_0000_0000n;
    switch (ask.op) {
      case 'attempt-vote': {
        const { slot, generation, digest, attempt, nonce } = decodeMessage(
          'client/request',
          ask.request.bytes,
        );
        const element = hash(ask.element);
        if (trick === 'forget') {
          const waitMs = world.chance.pick([1, 86_400_000]);
          const statement = node.sign(
            encodeMessage('node/wait', { ...head, slot, generation, digest, attempt, nonce, waitMs }),
          );
          return { refused: 'rate-limited', message: 'so it says', statement };
        }
        if (trick === 'inflate') {
          const statement = node.sign(
            encodeMessage('node/refusal', {
              ...head,
              slot,
              generation,
              digest,
              attempt,
              element,
              nonce,
              tried: 99,
              cleared: 0,
            }),
          );
          return { refused: 'locked', message: 'so it says', statement };
        }
        return node.sign(
          encodeMessage('node/attempt-vote', {
            ...head,
            slot,
            generation,
            digest,
            attempt,
            element,
            sequence,
          }),
        );
      }
      case 'answer':
      case 'assert': {
        const { slot, generation, digest, attempt, nonce } = decodeMessage(
          'client/request',
          ask.request.bytes,
        );
        const right = vault.evaluate(digest, node.position, ask.element);
        const evaluated = trick === 'sign' ? right : Uint8Array.of(2, ...world.chance.bytes(32));
        return node.sign(
          encodeMessage('node/answer', {
            ...head,
            slot,
            generation,
            digest,
            attempt,
            element: hash(ask.element),
            nonce,
            evaluated,
            sequence,
          }),
        );
      }
      case 'register-vote': {
        const { slot, generation, digest } = ask.registration;
        return node.sign(
          encodeMessage('node/register-vote', { ...head, slot, generation, digest, sequence }),
        );
      }
      case 'status':
        return this.#status(node, ask, trick);
      case 'nonce': {
        const { nonce } = decodeMessage('client/request', ask.request.bytes);
        return node.sign(
          encodeMessage('node/nonce', {
            ...head,
            account: ask.caller.place.account,
            nonce,
            own: world.chance.bytes(32),
          }),
        );
      }
      case 'wait':
      case 'poll':
      case 'owners':
        return 'behave';
      case 'lock': {
        const { counters, record } = node.view(slotId(ask.place));
        if (record?.activeRegistration === undefined) return 'behave';
        const { slot, generation, digest } = decodeMessage(
          'unlock/activate',
          record.activeRegistration.activation.bytes,
        );
        const { cleared, tried } = counters;
        return node.sign(
          encodeMessage('node/lock-statement', {
            ...head,
            slot,
            generation,
            digest,
            cleared,
            tried,
            sequence,
          }),
        );
      }
      case 'confirm': {
        const { slot, generation, digest, attempt } = decodeMessage(
          'unlock/confirm',
          ask.confirmed.confirm.bytes,
        );
        return node.sign(
          encodeMessage('node/confirmation-ack', { ...head, slot, generation, digest, attempt, sequence }),
        );
      }
      case 'hello': {
        const { signer, nonce } = decodeMessage('node/hello', ask.hello.bytes);
        // Claiming to know nothing is the dangerous lie. Claiming to know too much needs the member's own
        // statements, which these are not.
        const far = 0xffff_0000_0000n;
        const { found, ...said } = decodeMessage('node/hello', ask.hello.bytes);
        const slot = { slot: this.#simulation.slot, generation: 1, digest: NO_ID };
        const claims = [
          node.sign(encodeMessage('node/hello', { ...said, found, started: far })),
          node.sign(encodeMessage('node/register-vote', { fleet: fleet.id, signer, ...slot, sequence: far })),
        ];
        const memory = trick === 'inflate' ? claims : [];
        const answer = node.sign(
          encodeMessage('node/hello-answer', {
            ...head,
            subject: signer,
            nonce: answerNonce(nonce, memory),
            vouches: trick !== 'deflate',
            sequence,
          }),
        );
        return { ...answer, memory };
      }
      case 'activate':
        return 'behave';
    }
  }

  #status(node: Node, ask: MemberRequest & { op: 'status' }, trick: (typeof TRICKS)[number]): Reply {
    const { fleet } = this.#simulation;
    const { slot, nonce } = decodeMessage('client/request', ask.request.bytes);
    const { counters, record } = node.view(slot);
    const activeRegistration =
      record?.activeRegistration &&
      decodeMessage('unlock/activate', record.activeRegistration.activation.bytes);
    const much = trick === 'inflate' ? 5 : 0;
    const keep = trick === 'deflate' || trick === 'forget' ? 0 : 1;
    return node.sign(
      encodeMessage('node/status', {
        fleet: fleet.id,
        signer: node.id,
        slot,
        generation: trick === 'forget' ? 0 : (activeRegistration?.generation ?? 0),
        digest:
          trick === 'forget' || activeRegistration === undefined
            ? ('0'.repeat(64) as Id)
            : activeRegistration.digest,
        nonce,
        voted: counters.voted * keep + much,
        tried: counters.tried * keep + much,
        cleared: trick === 'sign' ? counters.tried : counters.cleared * keep,
        locked: trick === 'inflate',
        voting: true,
        sequence: node.token.sequence,
      }),
    );
  }

  /** Each of these nodes says that it has counted every number. */
  statuses(nodes: readonly Node[], digest: Id) {
    const { fleet, slot: first, vault } = this.#simulation;
    const { slot = first } = vault.dealOf(digest)?.registration ?? {};
    const generation = vault.dealOf(digest)?.registration.generation ?? 0;
    const numbers = { voted: generation, tried: 0xffff, cleared: 0, locked: false, voting: true };
    const nonce = new Uint8Array(32);
    return nodes.map((node) => {
      const said = {
        fleet: fleet.id,
        signer: node.id,
        slot,
        generation,
        digest,
        nonce,
        ...numbers,
        sequence: node.token.sequence,
      };
      return [node.id, node.sign(encodeMessage('node/status', said))] as const;
    });
  }

  /** Votes for a guess of the adversary's, whatever was counted before. */
  forge(nodes: readonly Node[], digest: Id, generation: number, attempt: number, element: Id) {
    const { fleet, slot: first, vault } = this.#simulation;
    const { slot = first } = vault.dealOf(digest)?.registration ?? {};
    return nodes.map((node) => {
      const vote = {
        fleet: fleet.id,
        signer: node.id,
        slot,
        generation,
        digest,
        attempt,
        element,
        sequence: node.token.sequence,
      };
      return [node.id, node.sign(encodeMessage('node/attempt-vote', vote))] as const;
    });
  }
}
