/**
 * An invented overview for screenshots of the operator's page. A real fleet cannot have every problem at
 * once.
 */
import type { Overview, Sample } from '../../src/operator/status-page/overview.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';

const SPAN_MS = 10 * 60_000;
const well = {
  operator: 'Example',
  ready: true,
  membership: 'voting',
  token: true,
  inReach: 5,
  hasRoom: true,
  slots: 48_210,
  waiting: 0,
  behind: 0,
} as const;

export function exampleOverview(nowMs: number, isWell: boolean): Overview {
  const samples = Array.from({ length: 144 }, (_, i): Sample => {
    const guesses = Math.round(400 + 300 * Math.sin(i / 23) + 40 * Math.sin(i * 12.9898));
    const attacked = !isWell && i > 130 && i < 137;
    return {
      atMs: nowMs - (nowMs % SPAN_MS) - (143 - i) * SPAN_MS,
      guesses: guesses + (attacked ? 900 : 0),
      successes: Math.round(guesses * 0.86),
      locked: attacked ? 60 : i % 19 === 0 ? 1 : 0,
      refused: (attacked ? 300 : 0) + (i % 7),
      waiting: i % 11 === 0 ? 4 : i % 3,
    };
  });
  const nodes: Overview['nodes'] = [
    { ...well, name: 'node-1', region: 'Frankfurt' },
    { ...well, name: 'node-2', region: 'Dublin' },
    { ...well, name: 'node-3', region: 'Stockholm', ...(!isWell && { behind: 312, waiting: 4 }) },
    isWell
      ? { ...well, name: 'node-4', region: 'Zurich' }
      : { ...well, name: 'node-4', region: 'Zurich', ready: false, membership: 'quarantined' },
    isWell
      ? { ...well, name: 'node-5', region: 'Paris' }
      : {
          name: 'node-5',
          region: 'Paris',
          operator: 'Example',
          ready: false,
          silent: 'connect ETIMEDOUT 10.0.5.1:443',
        },
  ];
  return {
    namespace: 'example.org/vault',
    fleet: '840ebc923a4cde4c36c2e39aef4fb437aba8002a5e17e22ba4fd2034bf914e13',
    quorum: 3,
    takenMs: nowMs,
    nodes,
    endings: [
      { what: 'cosignatures', atMs: nowMs + 13.4 * DAY_MS },
      { what: 'entry', atMs: nowMs + 141 * DAY_MS },
      { what: 'root', atMs: nowMs + 320 * DAY_MS },
      ...nodes.map(({ name }, i) => ({
        what: 'tls' as const,
        node: name,
        atMs: nowMs + (isWell ? 60 : 9.5 + i * 20) * DAY_MS,
      })),
    ],
    samples,
  };
}
