/**
 * The operator's page says first whether the fleet works, and then everything that needs attention; its
 * numbers survive restarts.
 */
import { describe, expect, test } from 'vitest';
import { exampleOverview } from '../../../scripts/pages/example-overview.ts';
import { MetricSamples, parseMetrics } from '../../../src/operator/status-page/metrics.ts';
import type { NodeOverview, Overview } from '../../../src/operator/status-page/overview.ts';
import { assess } from '../../../src/operator/web/health.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { REMEDIES, TROUBLES } from '../../../src/protocol/base/remedies.ts';

const NOW_MS = Date.UTC(2026, 0, 2, 3);
const well = exampleOverview(NOW_MS, true);
const ill = (count: number, change: Partial<NodeOverview>): Overview => ({
  ...well,
  nodes: well.nodes.map((node, i) => (i < count ? { ...node, ...change } : node)),
});
const said = (overview: Overview, nowMs = NOW_MS) => {
  const { tone, title, matters } = assess(overview, nowMs);
  return [tone, title, ...matters.map(({ message }) => message)];
};

describe("the fleet page's verdict:", () => {
  test('nothing needs attention when all nodes vote', () =>
    expect(said(well)).toEqual(['good', 'The fleet works']));

  test.each<[string, Overview, string]>([
    ['a silent node', ill(1, { silent: 'ETIMEDOUT', ready: false }), 'node-1 does not answer.'],
    [
      'a token that is unavailable',
      ill(1, { token: false, ready: false }),
      'node-1 cannot reach its security module.',
    ],
    [
      'a full disk',
      ill(1, { ready: false, store: false, troubles: ['disk-full: the store takes no writes'] }),
      'node-1: disk-full: the store takes no writes',
    ],
    [
      'a clock',
      ill(1, { troubles: ['clock-differs: this node is 9 s ahead'] }),
      'node-1: clock-differs: this node is 9 s ahead',
    ],
    [
      'quarantine',
      ill(1, { membership: 'quarantined', ready: false }),
      'node-1 is quarantined: its token was rolled back.',
    ],
    [
      'metrics that cannot be read',
      ill(1, { metricsFault: 'status 404' }),
      'node-1 works, but its metrics cannot be read.',
    ],
    ['a full token', ill(1, { hasRoom: false }), 'node-1 takes no new accounts: its token is full.'],
    [
      'keys that clients refuse',
      { ...well, keysFault: 'freshness: too old' },
      "New devices may refuse the fleet's keys. freshness: too old",
    ],
    [
      'a TLS certificate',
      { ...well, endings: [{ what: 'tls', node: 'node-2', atMs: NOW_MS + 3 * DAY_MS }] },
      'node-2: TLS certificate, 3 days left.',
    ],
    [
      'an entry that ended',
      { ...well, endings: [{ what: 'entry', atMs: NOW_MS - 1 }] },
      'Fleet entry: expired.',
    ],
  ])('%s needs attention, while the fleet works', (_, overview, message) =>
    expect(said(overview)).toEqual(['warn', 'The fleet works, but needs attention', message]),
  );

  test('a node that is not ready because its certificate expired is not reported as reaching too few peers', () => {
    const troubles = ['certificate-expired: at 2026-01-01T00:00:00.000Z'];
    const endings = [{ what: 'tls', node: 'node-1', atMs: NOW_MS - DAY_MS }] as const;
    expect(said({ ...ill(1, { ready: false, troubles }), endings }).slice(2)).toEqual([
      'node-1: TLS certificate: expired.',
    ]);
  });

  test("an unreachable node's own explanation is shown instead of its peers' reports about it", () => {
    const [first, second, ...others] = well.nodes as [NodeOverview, NodeOverview, ...NodeOverview[]];
    const silent = {
      ...first,
      silent: 'ETIMEDOUT',
      ready: false,
      troubles: ['deaf: the TLS handshake was broken off'],
    };
    const nodes = [silent, { ...second, troubles: ['peer-unreachable: node-1: nothing listens'] }, ...others];
    expect(said({ ...well, nodes }).slice(2)).toEqual([
      'node-1 does not answer.',
      'node-1: deaf: the TLS handshake was broken off',
    ]);
  });

  test('every problem in /ready has a next step on the page, or is shown as an expiry', () => {
    const ending = ['certificate-expired', 'certificate-ends', 'bundle-old'];
    for (const word of TROUBLES.filter((one) => !ending.includes(one)))
      expect(said(ill(1, { troubles: [`${word}: why`] })), word).toContain(`node-1: ${word}: why`);
  });

  test('the advice for a quarantined node is to resynchronise it, because readmitting it would cost users guesses', () => {
    const [alert] = assess(ill(1, { membership: 'quarantined', ready: false }), NOW_MS).matters;
    expect(alert?.next).toBe(REMEDIES.quarantined.replace('NODE', 'node-1'));
    expect(alert?.next).toMatch(/resynchronise/);
    expect(alert?.next).not.toMatch(/readmit|new fleet/);
  });

  test('a node that waits for custodians is not said to have lost its security module', () => {
    const troubles = ['waits-for-custodians: holdfast custodian give'];
    const waiting = ill(1, { ready: false, token: false, membership: 'starting', troubles });
    expect(said(waiting).slice(2)).toEqual([`node-1: ${troubles[0]}`]);
  });

  test('with only a quorum of nodes up the page shows a warning, and with fewer an outage', () => {
    expect(said(ill(2, { membership: 'starting', ready: false })).slice(0, 2)).toEqual([
      'warn',
      'The fleet works, with none to spare',
    ]);
    expect(said(ill(3, { membership: 'starting', ready: false })).slice(0, 2)).toEqual([
      'bad',
      'The fleet does not work',
    ]);
  });

  test('stale data is never shown as healthy', () =>
    expect(said(well, NOW_MS + 61_000)[1]).toBe('No current data'));
});

test('the charts count a guess once across nodes, handle counters that restart, and add up refusals', () => {
  const metrics = (guesses: number, refused: number) =>
    parseMetrics(`# TYPE holdfast_events_total counter
holdfast_events_total{kind="guess"} ${guesses}
holdfast_request_seconds_count{path="/v1/attempt",status="429"} ${refused}
holdfast_request_seconds_count{path="/v1/attempt",status="200"} 900`);
  const history = new MetricSamples();
  const look = (seconds: number, one: [number, number], other: [number, number]) =>
    history.add(
      NOW_MS + seconds * 1000,
      new Map([['node-1', metrics(...one)] as const, ['node-2', metrics(...other)] as const]),
    );
  look(0, [100, 5], [98, 5]);
  expect(history.samples).toMatchObject([{ guesses: 0, refused: 0 }]);
  look(15, [103, 6], [101, 7]);
  look(30, [2, 0], [103, 7]);
  look(700, [3, 0], [104, 7]);
  expect(history.samples).toMatchObject([
    { atMs: NOW_MS, guesses: 5, refused: 3 },
    { atMs: NOW_MS + 600_000, guesses: 1, refused: 0 },
  ]);
});

test.each([
  ['ten minutes ago are shown at once', 600_000, 48, NOW_MS - 600_000],
  ['yesterday are left out, and the page knows from when it counts', 86_400_000, 0, NOW_MS],
])("the charts' count of guesses for a node that started %s", (_, ageMs, guesses, sinceMs) => {
  const history = new MetricSamples();
  const text = `process_start_time_seconds ${(NOW_MS - ageMs) / 1000}\nholdfast_events_total{kind="guess"} 48`;
  history.add(NOW_MS, new Map([['node-1', parseMetrics(text)]]));
  expect(history).toMatchObject({ samples: [{ guesses }], sinceMs });
});
