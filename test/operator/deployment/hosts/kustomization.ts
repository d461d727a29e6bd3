/** Writes the kustomization of a node without a ceremony. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { merged, nodeConfig } from '../../../../src/operator/deployment/hosts/configs.ts';
import { type FolderHistory, kubernetesFiles } from '../../../../src/operator/deployment/kubernetes/node.ts';
import { example, save } from '../example.ts';

/** @returns the folder of the first site, which lasts until the end of the test */
export function writeKustomization(
  settings: readonly object[],
  history: FolderHistory = { shares: 'first', knownShares: ['first'], stage: 0 },
): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-kustomize-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = settings.reduce<unknown>(merged, { ...example(), runtime: 'kubernetes', image: 'holdfast' });
  const deployment = readDeployment(save(folder, file as object));
  const site = deployment.sites[0]!;
  const config = JSON.stringify(nodeConfig(deployment, site.name, {}));
  const node = {
    site,
    fleet: 'abc',
    hosts: ['north.example', '192.0.2.1', 'old.example'],
    environment: {},
    etc: { 'node.json': config },
  };
  const files = {
    ...kubernetesFiles(deployment, node, history),
    'etc/node.json': config,
    ...(!deployment.tls.acme && { 'tls.pem': '' }),
  };
  mkdirSync(join(folder, 'etc'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}
