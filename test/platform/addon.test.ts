import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { coded } from '../../src/platform/terminal/error-codes.ts';
import { ADDONS } from './addons.ts';

test('every addon has stack canaries, read-only relocations, and no executable stack', () => {
  expect(ADDONS.length).toBeGreaterThan(1);
  for (const addon of ADDONS) {
    const elf = execFileSync('readelf', ['--wide', '--all', addon], { encoding: 'utf8' });
    for (const mark of [/__stack_chk_fail/, /GNU_RELRO/, /BIND_NOW/, /GNU_STACK.* RW /])
      expect(elf, addon).toMatch(mark);
  }
});

test('loading an addon fails with an error that names the function that this Node lacks', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-addon-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'unfit.node');
  const input = 'void SSL_later(void); void use(void) { SSL_later(); }';
  execFileSync('cc', ['-shared', '-fPIC', '-z', 'now', '-xc', '-', '-o', file], { input });
  const load = async () => createRequire(import.meta.url)(file);
  expect((await load().catch(coded)).message).toMatch(/with OpenSSL \d.*undefined symbol: SSL_later/);
});
