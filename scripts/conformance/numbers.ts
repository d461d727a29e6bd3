/** How a client chooses numbers from the nodes' reports, some of which may be false. */

import type { Id } from '../../src/protocol/base/bytes.ts';
import { guessesLeft } from '../../src/protocol/quorum/client/recover.ts';
import { nextNumber, nextWithin } from '../../src/protocol/quorum/client/status.ts';
import { maxStep } from '../../src/protocol/quorum/counters.ts';
import { SuccessorKeys } from '../../src/protocol/statements/successor-keys.ts';
import { run, type Vectors } from './cases.ts';

const fleetOf = (nodes: number) => {
  const quorum = Math.floor(nodes / 2) + 1;
  return {
    id: '' as Id,
    namespace: '',
    quorum,
    threshold: quorum,
    nodes: new Array(nodes),
    successors: new SuccessorKeys(),
  };
};

export async function numbers(): Promise<Vectors> {
  const next: readonly (readonly [string, number, readonly number[]])[] = [
    ['all agree', 5, [3, 3, 3, 3, 3]],
    ['two liars report high numbers', 5, [9, 9, 3, 3, 3]],
    ['two liars report low numbers', 5, [0, 0, 3, 3, 3]],
    ['three nodes answer', 5, [4, 3, 3]],
    ['one of three nodes is silent', 3, [4, 2]],
    ['nothing yet', 3, [0, 0, 0]],
  ];
  const within: readonly (readonly [string, number, number, readonly number[]])[] = [
    ['above every report', 5, 16, [7, 3, 3, 3, 3]],
    ['no further than a quorum follows', 5, 16, [4_000_000, 3, 3, 3, 3]],
    ['a recovery code after split votes', 3, 64, [58, 41, 12]],
  ];
  const left: readonly (readonly [
    string,
    number,
    readonly { readonly tried: number; readonly cleared: number }[],
  ])[] = [
    ['three wrong guesses', 0, [3, 3, 3, 2, 2].map((tried) => ({ tried, cleared: 0 }))],
    ['after a success under number four', 0, [6, 6, 6, 5, 5].map((tried) => ({ tried, cleared: 4 }))],
    [
      'the guess just made counts where reports are older',
      4,
      [3, 3, 3, 3, 3].map((tried) => ({ tried, cleared: 0 })),
    ],
  ];
  return {
    about:
      'The next number of a guess, the next generation, and how many guesses are left ("Choosing numbers").',
    cases: [
      ...(await Promise.all(
        next.map(([name, nodes, reports]) =>
          run(`next: ${name}`, { nodes, reports }, () => ({ next: nextNumber(reports, fleetOf(nodes)) })),
        ),
      )),
      ...(await Promise.all(
        within.map(([name, nodes, step, reports]) =>
          run(`next within a step: ${name}`, { nodes, step, reports }, () => ({
            next: nextWithin(step, reports, fleetOf(nodes)),
          })),
        ),
      )),
      ...(await Promise.all(
        left.map(([name, attempt, reports]) =>
          run(`guesses left: ${name}`, { nodes: 5, guesses: 10, attempt, reports }, () => ({
            left: guessesLeft(
              fleetOf(5),
              { generation: 1, core: { policy: { guesses: 10 } } } as never,
              reports.map((one) => ({ ...one, generation: 1 })) as never,
              attempt,
            ),
          })),
        ),
      )),
      ...(await Promise.all(
        [10, 0xffff, 0x7fff_ffff].map((guesses) =>
          run(`step with ${guesses} guesses`, { guesses }, () => ({ step: maxStep(guesses) })),
        ),
      )),
    ],
  };
}
