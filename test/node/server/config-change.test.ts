/** When `holdfast node server --exit-on-change` stops. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { readConfig } from '../../../src/node/core/config/config.ts';
import { whenConfigChanges } from '../../../src/node/server/startup/config-change.ts';

test('a change of the configuration file stops the server only if the new settings are different and valid', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-config-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'node.json');
  const text = readFileSync(
    join(import.meta.dirname, '../../../deploy/kubernetes/example/node.json'),
    'utf8',
  );
  writeFileSync(file, text);
  const changed = whenConfigChanges(file, readConfig(file), 5);
  for (const harmless of [`${text}\n`, '', text.slice(0, 100), text.replace('drainMs', 'typo'), text]) {
    writeFileSync(file, harmless);
    expect(await Promise.race([changed, pause(50, 'runs')])).toBe('runs');
  }
  writeFileSync(file, text.replace('15000', '0'));
  await changed;
});
