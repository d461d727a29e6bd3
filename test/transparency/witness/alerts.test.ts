/**
 * Prometheus raises each alert of a witness for its fault, and none for a healthy witness.
 * @needs prometheus
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const DAY = 86_400;
const HEALTHY = {
  up: 1,
  holdfast_token_up: 1,
  holdfast_witness_certificate_ends_timestamp_seconds: 15 * DAY,
  holdfast_log_entries: 1,
  holdfast_log_cosigned_timestamp_seconds: -DAY,
};

test.each([
  [{}, []],
  [{ holdfast_log_entries: 0, holdfast_log_cosigned_timestamp_seconds: -9 * DAY }, []],
  [{ up: 0 }, ['HoldfastWitnessDown']],
  [{ holdfast_token_up: 0 }, ['HoldfastWitnessTokenDown']],
  [{ holdfast_witness_certificate_ends_timestamp_seconds: 13 * DAY }, ['HoldfastWitnessCertificateEnds']],
  [{ holdfast_log_cosigned_timestamp_seconds: -3 * DAY }, ['HoldfastLogCosignerSilent']],
  [{ holdfast_log_entries_refused: 1 }, ['HoldfastLogEntryRefused']],
])("the witness's metrics %j raise the alerts %j", (changes, names) => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-witness-alerts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const input_series = Object.entries({ ...HEALTHY, ...changes }).map(([name, value]) => ({
    series: `${name}{job="holdfast-witness",instance="log"}`,
    values: `${value}x30`,
  }));
  const exp_samples = names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }));
  const promql_expr_test = [
    { expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: '20m', exp_samples },
  ];
  const rule_files = [join(import.meta.dirname, '../../../deploy/witness/alerts.yml')];
  writeFileSync(
    join(folder, 'test.yml'),
    JSON.stringify({ rule_files, tests: [{ interval: '1m', input_series, promql_expr_test }] }),
  );
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', join(folder, 'test.yml')], {
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
});
