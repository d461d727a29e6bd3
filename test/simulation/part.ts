/** Tests one part of the seeds: the invariants hold, and every kind of fault occurred. */
import { expect, test } from 'vitest';
import { PARTS } from './plan.ts';
import { runPart, SEEDS, spell } from './run.ts';

/**
 * What a quarter of a thousand seeds must meet at least once. A simulation without faults would find none.
 */
const MET = [
  ...['lost', 'duplicated', 'reordered', 'held back', 'stopped by a partition'].map(
    (what) => `message ${what}`,
  ),
  ...['load', 'read', 'commit', 'save', 'open', 'evaluate', 'sign', 'reply', 'vouch'].map(
    (at) => `killed before ${at}`,
  ),
  ...['seen', 'saw', 'memory', 'changes', 'cursor', 'keep cursor', 'due'].map((at) => `killed before ${at}`),
  ...['recall', 'keep', 'request', 'call', 'deal', 'blind', 'open'].map(
    (at) => `device switched off before ${at}`,
  ),
  ...[
    'disk restored',
    'counters restored',
    'token of class host restored',
    'node stopped',
    'adversary cuts the network',
    'rolled back unnoticed',
  ],
  ...['rejoined', 'rolled-back', 'rejoin-undecided', 'start-lost', 'locked', 'lock-postponed', 'erased'].map(
    (what) => `node: ${what}`,
  ),
  ...[
    'repeat',
    'burn',
    'redeem',
    'mix',
    'swap',
    'guess',
    'announce',
    'forge',
    'roll back',
    'forget success',
    'show again',
  ].map((act) => `adversary: ${act}`),
  ...[
    'drop',
    'forget answers',
    'swap names',
    'old status',
    'false refusals',
    'old standing',
    'hide votes',
    'hold',
    'other element',
    'strip shares',
  ].map((lie) => `coordinator: ${lie}`),
  ...['status', 'register-vote', 'attempt-vote', 'answer', 'confirm', 'lock', 'hello'].flatMap((ask) =>
    ['sign', 'inflate', 'deflate'].map((trick) => `compromised: ${trick} ${ask}`),
  ),
  ...[
    'power cut',
    'rolling restart',
    'rolling upgrade',
    'store lost',
    'node: healed',
    'start lost',
    'node lost for good',
    'clock jumps',
    'ending: all vote again',
    'ending: every store is lost',
  ],
  'members readmitted',
  'passkey answered',
  'ending: passkey opens',
  ...[
    'lock stated',
    'shares erased',
    'ending: owner recovers',
    'ending: neighbour recovers',
    'ending: stranger recovers',
    'ending: locked',
  ],
];

/**
 * What a thousand seeds must reach, which is far below what they do. A simulation in which nothing succeeds
 * would not break an invariant either.
 */
const COMES_TO: Readonly<Record<string, number>> = {
  'owner: deposit deposited': 300,
  'owner: replace deposited': 60,
  'owner: recover opened': 150,
  'owner objects': 60,
  'cancellation: cancelled': 20,
  'node: locked': 60,
  'shares erased': 400,
  'passkey answered': 800,
  'ending: passkey opens': 40,
  'ending: locked': 150,
  'ending: owner recovers': 240,
  'ending: owner begins anew': 1000,
};

export function testPart(part: number): void {
  test(`the invariants hold over ${SEEDS} seeds, part ${part + 1} of ${PARTS}`, async () => {
    const tally = await runPart(part);
    process.stdout.write(`what the seeds of part ${part + 1} met\n${spell(tally)}\n`);
    // A smaller number of seeds may miss some.
    if (SEEDS < 1000) return;
    expect(MET.filter((what) => !tally.has(what))).toEqual([]);
    const least = (times: number) => (times * SEEDS) / 1000 / PARTS;
    const rare = Object.entries(COMES_TO).filter(([what, times]) => (tally.get(what) ?? 0) < least(times));
    expect(rare).toEqual([]);
  }, 1_800_000);
}
