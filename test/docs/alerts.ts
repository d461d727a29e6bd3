/**
 * Lets Prometheus judge what running nodes report, by deploy/alerts.yml.
 * @needs prometheus
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from './pages.ts';

async function seriesOf(url: string) {
  const text = await (await fetch(`${url}/metrics`)).text();
  // Prometheus adds it to each scrape.
  const scraped = `up 1\n${text}`;
  return [...scraped.matchAll(/^(up|holdfast_\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
    ([, name = '', labels = '', value]) => ({
      series: `${name}{job="holdfast",instance="${url}",${labels}}`,
      // The clock of promtool stands at 0.
      values: name.endsWith('_timestamp_seconds')
        ? String(Math.round(Number(value) - Date.now() / 1000))
        : value,
    }),
  );
}

/** Expects exactly these alerts to be pending or firing. @param file where the test for promtool is written */
export async function expectAlerts(metricsUrls: readonly string[], names: readonly string[], file: string) {
  const input_series = (await Promise.all(metricsUrls.map(seriesOf))).flat();
  const exp_samples = names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }));
  const promql_expr_test = [{ expr: 'group by (alertname) (ALERTS)', eval_time: '0m', exp_samples }];
  const tests = [{ interval: '1m', input_series, promql_expr_test }];
  writeFileSync(file, JSON.stringify({ rule_files: [join(ROOT, 'deploy/alerts.yml')], tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}
