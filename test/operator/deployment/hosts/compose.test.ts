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

function services() {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-compose-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const deployment = readDeployment(save(folder, { ...example(), runtime: 'compose', image: 'holdfast' }));
  const site = deployment.sites[0]!;
  const etc = { 'node.json': JSON.stringify(nodeConfig(deployment, site.name, {})) };
  const node = { site, fleet: 'abc', hosts: [], environment: {}, etc };
  return parse(String(composeFiles(deployment, node)['compose.yaml'])).services;
}

describe.each(['core', 'server'])('the Compose service "%s"', (part) => {
  test('gets 60 seconds to stop', () => {
    expect(services()[part].stop_grace_period).toBe('60s');
  });
});
