/** The rules in .dependency-cruiser.mjs find one planted violation of each kind, and nothing else. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const root = join(import.meta.dirname, '../..');
const CONFIG = '.dependency-cruiser.mjs';

/** The rule that must object, a file, what it imports, and which names. */
const IMPORTS = [
  ['', 'src/protocol/base/a.ts', '@noble/hashes/sha2.js'],
  ['', 'src/hsm/pkcs11/a.ts', 'pkcs11js'],
  ['', 'src/client/platforms/node/a.ts', 'node:fs'],
  ['', 'src/protocol/quorum/member/a.ts', '../../base/a.ts'],
  ['', 'test/a.ts', 'node:fs'],
  ['imports-of-protocol-base', 'src/protocol/base/b.ts', '../quorum/member/a.ts'],
  ['', 'src/protocol/exports/statements.ts', '../base/a.ts'],
  ['', 'src/node/exports/a.ts', '#protocol/statements'],
  ['imports-of-hsm', 'src/hsm/b.ts', '#node/a'],
  ['imports-of-client', 'src/client/b.ts', '../protocol/base/a.ts'],
  ['entry-by-name', 'src/hsm/c.ts', '../protocol/exports/statements.ts'],
  ['backup-is-an-app', 'src/backup/a.ts', '#protocol/statements'],
  ['imports-of-node-core', 'src/node/core/a.ts', '../server/b.ts'],
  ['importers-of-pkcs11js', 'src/node/server/b.ts', 'pkcs11js'],
  ['known-package', 'src/utils/b.ts', 'node:fs'],
  ['known-operator-folder', 'src/operator/utils/b.ts', 'node:fs'],
  ['no-member-rules', 'src/protocol/quorum/coordinator/b.ts', '../member/a.ts'],
  ['', 'src/transparency/rules/a.ts', '#protocol/statements'],
  ['pure', 'src/transparency/rules/b.ts', 'node:fs'],
  ['pure', 'src/client/vault/passcode/a.ts', '../a.ts'],
  ['', 'src/client/vault/a.ts', '#protocol/statements'],
  ['', 'src/client/history/a.ts', '../vault/a.ts'],
  ['', 'src/client/account/a.ts', '../history/a.ts'],
  ['', 'src/client/backups/a.ts', '../account/a.ts'],
  ['', 'src/client/platforms/a.ts', '../backups/a.ts'],
  ['imports-of-client-vault', 'src/client/vault/b.ts', '../history/a.ts'],
  ['imports-of-client-history', 'src/client/history/b.ts', '../account/a.ts'],
  ['imports-of-client-account', 'src/client/account/b.ts', '../backups/a.ts'],
  ['imports-of-client-backups', 'src/client/backups/b.ts', '../platforms/a.ts'],
  ['imports-of-client-backups', 'src/client/backups/entry-point.ts', '../b.ts'],
  ['imports-of-client-vault', 'src/client/vault/types.ts', '../account/a.ts', 'type { A } from '],
  ['known-client-folder', 'src/client/utils/a.ts', '../vault/a.ts'],
  ['browser-no-node', 'src/client/c.ts', 'node:fs'],
  ['browser-no-node-code', 'src/client/d.ts', './platforms/node/a.ts'],
  ['browser-no-node-package', 'src/client/e.ts', 'pino'],
  ['launcher-alone', 'src/node/release/launch.ts', 'pino'],
  ['resolves', 'src/node/server/c.ts', './nowhere.ts'],
  ['declared', 'src/node/server/d.ts', 'fast-check'],
  ['src-alone', 'src/node/server/e.ts', '../../../test/a.ts'],
  ['no-cycles', 'src/node/server/f.ts', './f.ts'],
] as const;

function newProject(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-imports-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(root, 'package.json'), join(folder, 'package.json'));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

test.each([
  ["'fleet-snapshots'", "'snapshots'"],
  ["'transparency/tiles'", "'transparency/tile'"],
  ["'node-flags'", "'flags'"],
  ['aws4fetch:', 'aws5fetch:'],
])('the import rules fail if %s is renamed, so that a rule matches nothing', (name, renamed) => {
  const folder = newProject();
  symlinkSync(join(root, 'src'), join(folder, 'src'));
  writeFileSync(join(folder, CONFIG), readFileSync(join(root, CONFIG), 'utf8').replace(name, renamed));
  const { stderr } = spawnSync(process.execPath, [join(folder, CONFIG)], { encoding: 'utf8' });
  expect(stderr).toMatch(new RegExp(`names \\S*${renamed.replace(/[':]/g, '')}, which matches nothing`));
});

test('each import rule detects the imports that it forbids', () => {
  const folder = newProject();
  for (const [, path, imported, names = ''] of IMPORTS) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), `import ${names}'${imported}';`);
  }
  writeFileSync(join(folder, 'src/client/using.ts'), "await using a = await import('node:fs');");
  const cruiser = join(root, 'node_modules/dependency-cruiser/bin/dependency-cruiser.mjs');
  const command = [cruiser, '--config', join(root, CONFIG), '--output-type', 'json', 'src'];
  const { summary } = JSON.parse(spawnSync(process.execPath, command, { cwd: folder }).stdout.toString());
  const found = summary.violations.map(
    ({ rule, from }: { rule: { name: string }; from: string }) => `${rule.name}: ${from}`,
  );
  const planted = IMPORTS.filter(([rule]) => rule !== '').map(([rule, path]) => `${rule}: ${path}`);
  planted.push('browser-no-node: src/client/using.ts');
  expect(found.sort()).toEqual(planted.sort());
});
