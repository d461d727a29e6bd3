/** Tests the services that `deploy` generates for Docker Compose. test/docs/compose-fleet.test.ts runs them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { composeFiles } from '../../../../src/operator/deployment/hosts/compose.ts';
import { nodeConfig } from '../../../../src/operator/deployment/hosts/configs.ts';
import { example, save } from '../example.ts';

function servicesOf(version: string) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-compose-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const deployment = readDeployment(save(folder, { ...example(), runtime: 'compose', image: 'holdfast' }));
  const site = deployment.sites[0]!;
  const etc = { 'node.json': JSON.stringify(nodeConfig(deployment, site.name, {})) };
  const node = { site, fleet: 'abc', hosts: [], release: { version }, environment: {}, etc };
  return parse(String(composeFiles(deployment, node)['compose.yaml'])).services;
}

describe.each(['core', 'server'])('the Compose service "%s"', (part) => {
  test('gets 60 seconds to stop', () => {
    expect(servicesOf('0.6.0')[part].stop_grace_period).toBe('60s');
  });

  test('gets no newer settings with an image of release 0.5, because they would restart it', () => {
    const later = ['labels', 'stop_grace_period'];
    expect(Object.keys(servicesOf('0.5.0')[part]).filter((key) => later.includes(key))).toEqual([]);
  });
});
