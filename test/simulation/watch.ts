/** Runs a node's machines, and checks the invariants after each effect (checks.ts). */
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { ProvenElement } from '../../src/protocol/oprf/checked.ts';
import type { Effect, Machine } from '../../src/protocol/quorum/effects.ts';
import { skippedIn } from '../../src/protocol/quorum/member/readmission.ts';
import { isRefusal, type Member, type MemberRequest } from '../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import type { Life } from './life.ts';
import type { Machines } from './machines.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

export function watched(simulation: Simulation, node: Node, life: Life, machines: Machines): Machines {
  const { checks, eventLog, passkeys } = simulation;
  /** Elements in the simulation are no points of a curve (cryptography.ts). */
  const unproven = (member: Member): Member => ({
    ...member,
    isProven: (_element): _element is ProvenElement => true,
  });

  const look = (effect: Effect, result: unknown, ask: MemberRequest | undefined): number => {
    switch (effect.kind) {
      case 'evaluate': {
        const { counters } = node.view(effect.registration.slot);
        if (ask?.op === 'assert') {
          const { assertion, element, caller } = ask;
          passkeys.answered(node.id, life, counters.active, effect.registration, {
            assertion,
            element,
            clientKey: caller.clientKeyId,
          });
        }
        if (ask?.op !== 'answer') return 0;
        const { attempt } = decodeMessage('client/request', ask.request.bytes);
        checks.evaluated(node.id, counters, effect.registration, attempt, hash(effect.element));
        return 0;
      }
      case 'nonce':
        passkeys.gave(life, result as Uint8Array);
        return 0;
      case 'sign':
        if (ask?.op === 'register-vote') checkReplacement(ask);
        return 0;
      case 'commit':
        if (ask?.op === 'attempt-vote') checkDelay(ask);
        return 1;
      case 'save':
        // A refusal may announce, because that is its purpose.
        return effect.event?.kind === 'announced' ? 0 : 1;
      default:
        return 0;
    }
  };

  const checkDelay = ({ request }: MemberRequest & { op: 'attempt-vote' }): void => {
    const asked = decodeMessage('client/request', request.bytes);
    // Recovery codes cannot be guessed, and do not wait.
    if (simulation.vault.dealOf(asked.digest)?.registration.core.place.method.kind !== 'passcode') return;
    const { counters, record } = node.view(asked.slot);
    checks.counts(node.id, counters, asked, record === undefined ? 0 : skippedIn(record, counters));
  };

  const checkReplacement = ({ registration }: MemberRequest & { op: 'register-vote' }): void => {
    const { vault } = simulation;
    const { counters, record } = node.view(registration.slot);
    if (counters.active === 0 || record?.activeRegistration === undefined) return;
    const current = vault.dealOf(
      decodeMessage('unlock/activate', record.activeRegistration.activation.bytes).digest,
    );
    if (current === undefined || current.tombstone || vault.dealOf(registration.digest)?.authorised) return;
    checks.replaces(node.id, registration, current.registration.core.policy.coolingOffSeconds);
  };

  /** Checks invariant 5: a refusal or an error has changed nothing. */
  function* watch<T>(what: string, machine: Machine<T>, ask?: MemberRequest): Machine<T> {
    let changes = 0;
    try {
      let step = machine.next();
      while (!step.done) {
        let result: unknown;
        try {
          // Signatures in the simulation are no real ones (cryptography.ts).
          result = step.value.kind === 'verify' ? passkeys.verify(step.value) : yield step.value;
        } catch (error) {
          step = machine.throw(error);
          continue;
        }
        changes += look(step.value, result, ask);
        step = machine.next(result);
      }
      const said: unknown = step.value;
      if (typeof said === 'object' && said !== null && isRefusal(said)) {
        eventLog.tell(node.name, () => `refuses ${what}: ${said.refused}, ${said.message}`);
        if (changes > 0) checks.refusedButChanged(node.name, `${what} (${said.refused})`);
      }
      life.dies('reply');
      return step.value;
    } catch (error) {
      const expected = error instanceof HoldfastError && error.code !== 'alarm';
      if (!expected) simulation.world.fail(error);
      else if (changes > 0 && what !== 'learn')
        checks.refusedButChanged(node.name, `${what} (${error.code})`);
      throw error;
    }
  }

  return {
    ...machines,
    *reply(member, ask, self) {
      if (ask.op === 'register-vote') checks.askedToReplace(node.id, ask.registration);
      const peersSynced =
        machines.asksBeforeLock || ask.op !== 'lock' ? self.peersSynced : simulation.nodes.length;
      const said = yield* watch(ask.op, machines.reply(unproven(member), ask, { ...self, peersSynced }), ask);
      if (ask.op === 'lock' && !isRefusal(said)) eventLog.count('lock stated');
      return said;
    },
    cancel: (member, place, cancelled) => watch('cancel', machines.cancel(member, place, cancelled)),
    learn: (member, proof) => watch('learn', machines.learn(member, proof)),
    learnLock: (member, statements) => watch('learn', machines.learnLock(member, statements)),
    *erase(member, place) {
      const erased = yield* watch('erase', machines.erase(member, place));
      if (erased) eventLog.count('shares erased');
      return erased;
    },
  };
}
