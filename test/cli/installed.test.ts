import { copyFileSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { requireInstalledModule } from '../../src/operator/cli/ceremony/signing-key.ts';
import { loadCards } from '../../src/operator/cli/ceremony/smart-card.ts';
import { SOFTHSM } from '../hsm/pkcs11/softhsm.ts';
import { refused } from '../refusal.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-installed-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('only PKCS#11 modules installed on the machine are loaded, never one that a custodian brought', async () => {
  const [brought, link] = [join(folder, 'module.so'), join(folder, 'link.so')];
  copyFileSync(SOFTHSM, brought);
  symlinkSync(SOFTHSM, link);
  expect(requireInstalledModule(link)).toBe(requireInstalledModule(SOFTHSM));
  for (const module of [brought, join(folder, 'nothing.so')])
    expect(() => requireInstalledModule(module)).toThrow(refused('configuration'));
  const ask = () => expect.fail('a PIN is asked for');
  await expect(loadCards(JSON.stringify({ module: brought }), { ask })).rejects.toMatchObject({
    code: 'configuration',
  });
});
