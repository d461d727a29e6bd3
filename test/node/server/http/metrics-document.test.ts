/**
 * docs/reference/metrics.md lists the metrics of a node as they are, and deploy/alerts.yml uses only those.
 * @needs prometheus
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import type { Health, ServicePort } from '../../../../src/node/server/http/ports.ts';
import { readinessOf, troublesIn } from '../../../../src/node/server/http/readiness.ts';
import { operatorPages } from '../../../../src/node/server/monitoring/metrics.ts';
import { createMetrics } from '../../../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../../../src/node/server/overload/admission.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import { EXPIRIES, REMEDIES, TROUBLES } from '../../../../src/protocol/base/remedies.ts';
import { sectionOf } from '../../../docs/pages.ts';
import { World } from '../../../protocol/trust/world.ts';
import { calm } from './calm.ts';
import { newFleet } from './fleet.ts';

const project = join(import.meta.dirname, '../../../..');
const alerts = join(project, 'deploy/alerts.yml');
const { fleet } = newFleet();

const health: Health = {
  membership: 'voting',
  sequence: 1n,
  hasRoom: true,
  store: true,
  isFull: false,
  measurement: NO_ID,
  peers: [],
  waiting: 0,
  happened: new Map(),
  slots: 0,
  due: 0,
};

async function metrics(): Promise<readonly { name: string; help: string; labels: readonly string[] }[]> {
  const token = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 } as const;
  const meter = createMetrics(() => token, new Admission(60_000));
  const node = {
    ...calm,
    vault: { fleet, health: async () => health } as unknown as ServicePort,
    token,
  };
  operatorPages(meter, node);
  return meter.registry
    .getMetricsAsArray()
    .map((one) => one as unknown as { name: string; help: string; labelNames?: readonly string[] })
    .map(({ name, help, labelNames = [] }) => ({ name, help, labels: labelNames }))
    .filter(({ name }) => name.startsWith('holdfast_'))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

it('docs/reference/metrics.md lists every metric', async () => {
  const rows = (await metrics()).map(
    ({ name, help, labels }) =>
      `| \`${name}\` | ${labels.map((label) => `\`${label}\``).join(', ')} | ${help} |`,
  );
  const text = `# Metrics of a node

A node serves these to Prometheus if its configuration has \`metrics\`, together with those of Node.js
(\`process_\` and \`nodejs_\`). None identifies an account. [alerts.yml](../../deploy/alerts.yml) has alarms for them.

| metric | labels | meaning |
|---|---|---|
${rows.join('\n')}
`;
  await expect(text).toMatchFileSnapshot('../../../../docs/reference/metrics.md');
});

it('every alarm uses metrics that exist', async () => {
  const known = (await metrics()).map(({ name }) => name);
  const used = readFileSync(alerts, 'utf8').match(/holdfast_\w+/g) ?? [];
  expect(used.length).toBeGreaterThan(10);
  for (const name of used) expect(known).toContain(name);
});

it('every alarm names a section of docs/troubleshooting.md that exists', () => {
  const headings = readFileSync(join(project, 'docs/troubleshooting.md'), 'utf8').match(/^#+ .*$/gm) ?? [];
  const named = [...readFileSync(alerts, 'utf8').matchAll(/See "(.*?)"\./g)].map(([, name = '']) =>
    name.replaceAll("''", "'"),
  );
  expect(named.length).toBeGreaterThan(5);
  for (const name of named)
    expect(
      headings.some((heading) => heading.includes(name)),
      name,
    ).toBe(true);
});

it('every problem that /ready can report has a section in docs/troubleshooting.md', () => {
  const headings = readFileSync(join(project, 'docs/troubleshooting.md'), 'utf8').match(/^### .*$/gm) ?? [];
  const missing = TROUBLES.filter((word) => !headings.some((heading) => heading.includes(`\`${word}\``)));
  expect(missing).toEqual([]);
});

it('promtool accepts the alarms', () => {
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'rules', alerts], { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
});

it.for([69, 70])(
  'the node and Prometheus agree on whether a token at %i percent needs its operator',
  async (fillPercent) => {
    const vault = { fleet, health: async () => ({ ...health, fillPercent }) } as unknown as ServicePort;
    const token = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 } as const;
    const troubles = troublesIn(await readinessOf({ ...calm, vault, token }));
    expect(troubles).toEqual(fillPercent < 70 ? [] : ['token-fills']);
    const summary = 'The token of node-1 is running out of room for accounts. See "`token-fills`".';
    const exp_alerts = troubles.map(() => ({
      exp_labels: { instance: 'node-1', severity: 'ticket' },
      exp_annotations: { summary, description: REMEDIES['token-fills'] },
    }));
    const input_series = [
      { series: 'holdfast_token_fill_ratio{instance="node-1"}', values: `${fillPercent / 100}` },
    ];
    const alert_rule_test = [{ eval_time: '0h', alertname: 'HoldfastTokenFills', exp_alerts }];
    expectPassed([{ interval: '1h', input_series, alert_rule_test }], '1h');
  },
);

it('Prometheus raises an alarm when two nodes say within a day that a start was lost', () => {
  const series = (node: string, values: string) => ({
    series: `holdfast_trouble{instance="${node}",what="start-lost"}`,
    values,
  });
  const summary =
    'The tokens of 2 nodes forgot a start within a day. Somebody may guess without limit. See "`start-lost`".';
  const raised = (eval_time: string, exp_alerts: readonly object[]) => ({
    eval_time,
    alertname: 'HoldfastTokensPutBack',
    exp_alerts,
  });
  const test = {
    interval: '1h',
    // The first node restarts before the second one says so.
    input_series: [series('node-1', '1'), series('node-2', '_x10 1')],
    alert_rule_test: [
      raised('9h', []),
      raised('10h', [
        {
          exp_labels: { severity: 'page' },
          exp_annotations: { summary, description: REMEDIES['start-lost'] },
        },
      ]),
      raised('26h', []),
    ],
  };
  expectPassed([test], '1h');
});

const firing = (alert: string, day: number, value: number) => ({
  expr: `count(ALERTS{alertname="${alert}",alertstate="firing"}) or vector(0)`,
  eval_time: `${day}d`,
  exp_samples: [{ labels: '{}', value }],
});

it('Prometheus raises an alarm ahead of each expiry date, and none for a fleet without a log', () => {
  const END_DAYS = 100;
  const dates = [
    ['HoldfastRootEnds', 'root_ends', EXPIRIES.root.warnDays],
    ['HoldfastEntryEnds', 'entry_ends', EXPIRIES.entry.warnDays],
    ['HoldfastDatabaseCertificateEnds', 'database_certificate_ends', EXPIRIES.database.warnDays],
    ['HoldfastCertificateEnds', 'certificate_ends', EXPIRIES.tls.warnDays],
    ['HoldfastCosignaturesEnd', 'bundle_fresh_until', EXPIRIES.cosignatures.warnDays],
    ['HoldfastRegistrationsEnd', 'bundle_fresh_until', 7],
  ] as const;
  const series = (name: string, days: number) => ({
    series: `holdfast_${name}_timestamp_seconds`,
    values: `${days * 86_400}x${END_DAYS}`,
  });
  const logged = {
    interval: '1d',
    input_series: dates.map(([, name]) => series(name, END_DAYS)),
    promql_expr_test: dates.flatMap(([alert, , days]) => [
      firing(alert, END_DAYS - days - 1, 0),
      firing(alert, END_DAYS - days + 1, 1),
    ]),
  };
  const pinned = {
    interval: '1d',
    input_series: [series('bundle_fresh_until', 0)],
    promql_expr_test: [firing('HoldfastCosignaturesEnd', 1, 0)],
  };
  expectPassed([logged, pinned], '1d');
});

it('each maintenance task in the manual has an alarm at least a month ahead, on the day that the table gives', () => {
  const DUE_DAY = 200;
  const ends = ['certificate', 'database_certificate', 'authority', 'entry', 'root'];
  const input_series = [
    ...ends.map((name) => [`${name}_ends`, DUE_DAY] as const),
    ['drill', DUE_DAY - 180] as const,
  ].map(([name, day]) => ({
    series: `holdfast_${name}_timestamp_seconds`,
    values: `${day * 86_400 - 1}x${DUE_DAY}`,
  }));
  const [, ...rows] = sectionOf('docs/operate/monitoring.md', 'Regular duties').match(/^\| .*/gm) ?? [];
  expect(rows).toHaveLength(input_series.length);
  const promql_expr_test = rows.flatMap((row) => {
    const [, alert = '', days] = /`(\w+)` \| (\d+) \|$/.exec(row) ?? [];
    expect(Number(days), row).toBeGreaterThanOrEqual(30);
    const day = DUE_DAY - Number(days);
    return [firing(alert, day - 1, 0), firing(alert, day, 1)];
  });
  expectPassed([{ interval: '1d', input_series, promql_expr_test }], '1d');
});

it('Prometheus raises an alarm for a missed snapshot, and for one that outlives its retention', () => {
  const input_series = [
    { series: 'holdfast_snapshot_timestamp_seconds{node="node-1"}', values: '1x72' },
    { series: 'holdfast_snapshots_overdue', values: '0x48 1x24' },
  ];
  const promql_expr_test = ['HoldfastSnapshotOld', 'HoldfastSnapshotOverdue'].flatMap((alert) => [
    firing(alert, 2, 0),
    firing(alert, 3, 1),
  ]);
  expectPassed([{ interval: '1h', input_series, promql_expr_test }], '1h');
});

it('a node reports the number of the entry that it serves, and none before it serves one', async () => {
  const token = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 } as const;
  const vault = { fleet, health: async () => health } as unknown as ServicePort;
  const reported = async (served: object | undefined) => {
    const node = { ...calm, vault, token, publication: { served } as never };
    const pages = operatorPages(
      createMetrics(() => token, new Admission(60_000)),
      node,
    );
    return /^holdfast_entry_sequence (.*)$/m.exec(
      String(await pages['/metrics']?.text(undefined as never)),
    )?.[1];
  };
  const world = new World();
  await world.publish();
  await world.publish();
  const { line: text, digest } = await world.bundle();
  expect([await reported(undefined), await reported({ text, digest, freshUntilMs: 0 })]).toEqual([
    undefined,
    '2',
  ]);
});

it('Prometheus pages for each new fleet entry, and one node of three can neither silence nor trigger that alarm', () => {
  const scenario = (nodes: string[], fires: number) => ({
    interval: '1h',
    input_series: nodes.map((values, i) => ({ series: `holdfast_entry_sequence{instance="${i}"}`, values })),
    promql_expr_test: [0, fires, 0].map((value, i) => firing('HoldfastNewEntry', i + 1, value)),
  });
  const [same, next, restarted] = ['4x72', '4x40 5x31', '4x38 _x3 5x30'];
  expectPassed([scenario([next, restarted, same], 1), scenario([next, same, same], 0)], '1h');
});

it('every alarm has a severity', () => {
  const { rules } = parse(readFileSync(alerts, 'utf8')).groups[0];
  for (const { alert, labels } of rules) expect(['page', 'ticket'], alert).toContain(labels?.severity);
});

it.for([
  ['HoldfastSnapshotOld', 'snapshot_timestamp_seconds', -1e9, 1e12],
  ['HoldfastDrillDue', 'drill_timestamp_seconds', -1e9, 1e12],
  ['HoldfastNoSpare', 'spare', 0, 1],
  ['HoldfastKeysAtRisk', 'backup_keys_at_risk', 5, 0],
  ['HoldfastAuthorityEnds', 'authority_ends_timestamp_seconds', 0, 1e12],
  ['HoldfastEntryEnds', 'entry_ends_timestamp_seconds', 0, 1e12],
  ['HoldfastRootEnds', 'root_ends_timestamp_seconds', 0, 1e12],
] as const)(
  'one node of three can neither silence nor trigger the alarm %s',
  ([alert, metric, bad, good]) => {
    const series = (instance: number, value: number, copy = 0) => ({
      series: `holdfast_${metric}{node="node-1",instance="${instance}",copy="${copy}"}`,
      values: `${value.toFixed()}x2`,
    });
    const scenario = (honest: number[], lie: number, fires: number) => ({
      interval: '1d',
      input_series: [
        ...honest.map((value, i) => series(i, value)),
        ...[1, 2, 3].map((copy) => series(9, lie, copy)),
      ],
      promql_expr_test: [firing(alert, 2, fires)],
    });
    expectPassed(
      [scenario([bad, bad], good, 1), scenario([bad], good, 1), scenario([good, good], bad, 0)],
      '1d',
    );
  },
);

it('Prometheus raises an alarm if it has no target, or a target has no metrics of a node', () => {
  const scenario = (names: string[], fires: number) => ({
    interval: '1d',
    input_series: names.map((name) => ({ series: `${name}{job="holdfast",instance="1"}`, values: '1x2' })),
    promql_expr_test: [firing('HoldfastMetricsAbsent', 2, fires)],
  });
  expectPassed([scenario([], 1), scenario(['up'], 1), scenario(['up', 'holdfast_ready'], 0)], '1d');
});

it('a one-day certificate raises an alarm only after half of its lifetime', () => {
  const scenario = (hoursLeft: number, fires: number) => ({
    interval: '1d',
    input_series: [
      { series: 'holdfast_certificate_ends_timestamp_seconds', values: `${hoursLeft * 3600}` },
      { series: 'holdfast_certificate_lifetime_seconds', values: '86400' },
    ],
    promql_expr_test: [firing('HoldfastCertificateEnds', 0, fires)],
  });
  expectPassed([scenario(13, 0), scenario(11, 1)], '1d');
});

function expectPassed(tests: readonly object[], evaluation_interval: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-alerts-'));
  const file = join(folder, 'test.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [alerts], evaluation_interval, tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  rmSync(folder, { recursive: true });
  expect(status, stdout + stderr).toBe(0);
}
