/** Tests which changes restart a container's core, and which only its server. */
import { expect, test } from 'vitest';
import { merged } from '../../../../src/operator/deployment/hosts/configs.ts';
import { settingsDigests } from '../../../../src/operator/deployment/hosts/restarts.ts';
import { deployFile } from '../../../../src/operator/deployment/layout.ts';

interface Change {
  readonly restarts: 'nothing' | 'server' | 'both';
  readonly settings?: object;
  readonly file?: string;
}

const CHANGES: readonly Change[] = [
  { restarts: 'nothing', file: 'node-1.shares.json' },
  { restarts: 'nothing', file: 'node-2.succession.json' },
  { restarts: 'server', settings: { public: { drainMs: 0 } } },
  { restarts: 'server', settings: { peers: { 'node-2': 'other.example:8444' } } },
  { restarts: 'server', settings: { metrics: null } },
  { restarts: 'both', settings: { public: { tlsKeyFile: 'tls.key' } } },
  { restarts: 'both', settings: { pinStore: { protection: 'disk' } } },
  { restarts: 'both', settings: { keyOfALaterRelease: true } },
  { restarts: 'both', file: 'fleet-entry.json' },
];
const EXAMPLE = JSON.parse(deployFile('kubernetes/example/node.json'));

function digestsAfter(changes: readonly Change[]) {
  const files = Object.fromEntries(changes.flatMap(({ file }) => (file ? [[file, 'changed']] : [])));
  const config = changes.reduce((all, { settings }) => merged(all, settings), EXAMPLE);
  return settingsDigests({ ...files, 'node.json': JSON.stringify(config) });
}

test('every combination of changes restarts exactly the processes that at least one change requires', () => {
  const before = digestsAfter([]);
  for (let bits = 0; bits < 2 ** CHANGES.length; bits++) {
    const changes = CHANGES.filter((_, i) => bits & (1 << i));
    const after = digestsAfter(changes);
    expect(after.core !== before.core).toBe(changes.some(({ restarts }) => restarts === 'both'));
    expect(after.server !== before.server).toBe(changes.some(({ restarts }) => restarts !== 'nothing'));
  }
});
