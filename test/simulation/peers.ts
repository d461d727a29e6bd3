/**
 * The other members as a simulated process reaches them. Each call is a letter, and an answer may never come.
 */

import type { MemberPort, PeersPort } from '../../src/node/core/member/ports.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { AnswerTo, LetterKind, LetterOf } from './network.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

export const UNREACHABLE = 'out of reach';

export function peersPort({ network, nodeOf, machines }: Simulation, node: Node): PeersPort {
  return {
    at(id, signal) {
      const to = nodeOf(id);
      const send = <K extends LetterKind>(
        letter: LetterOf<K>,
      ): Promise<Exclude<AnswerTo<K>, HoldfastError>> =>
        new Promise((resolve, reject) => {
          const unreachable = () => reject(new Error(UNREACHABLE));
          if (signal.aborted || node.isCutOff) return unreachable();
          signal.addEventListener('abort', unreachable, { once: true });
          network.send(node, to, letter, (said) => {
            signal.removeEventListener('abort', unreachable);
            if (said === undefined) unreachable();
            else if (said instanceof HoldfastError) reject(said);
            else resolve(said as Exclude<AnswerTo<K>, HoldfastError>);
          });
        });
      return {
        ask: (ask) => send({ kind: 'ask', ask }),
        cancel: (place, cancelled) => send({ kind: 'cancel', place, cancelled }),
        events: (ask) => send({ kind: 'events', ask }),
        teach: async (proof) => void (await send({ kind: 'teach', proof })),
        proofOf: async (slot) => {
          if (!machines.asksBeforeLock) throw new Error(UNREACHABLE);
          return (await send({ kind: 'proof', slot })).proof;
        },
        changes: (after, limit) => send({ kind: 'changes', after, limit }),
        counters: (hello, page) => send({ kind: 'counters', hello, page }),
        inventory: () => Promise.reject(new Error(UNREACHABLE)),
      } satisfies MemberPort;
    },
  };
}
