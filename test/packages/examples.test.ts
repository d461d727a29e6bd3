/** Checks that the `@example` blocks of docstrings compile, using only what the packages export. */
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { packages } from '../../scripts/packages/packages.ts';

const PROJECT = join(import.meta.dirname, '../..');
const ENTRIES = packages.flatMap(({ entries }) => Object.values(entries)).map((file) => join(PROJECT, file));
const BROWSER_ENTRY = join(PROJECT, 'src/client/platforms/browser/history/index.ts');

/** What the examples expect the surrounding program to have. */
const GIVEN = `
import { readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type * as C from '${PROJECT}/src/client/index.ts';
import type * as V from '${PROJECT}/src/transparency/index.ts';
import type { Id, TrustState } from '${PROJECT}/src/client/index.ts';
declare const line: string, text: string, old: string, mine: string, theirs: string, url: string, urls: string[];
declare const key: string, bytes: Uint8Array, signature: Uint8Array, backup: Uint8Array;
`;

const GIVEN_TO_CLIENT = `
declare const tenant: string, name: string, typed: string;
declare const root: string, policy: C.BundlePolicy, trusted: C.Trusted, learned: C.LearnedFleet, oldFleetId: Id;
declare const trustStore: C.TrustStore;
declare const events: C.SeenEvent[], recovered: Extract<C.Recovered, { kind: 'opened' }>, node: { identityKey: Uint8Array };
declare const web: ReturnType<typeof fetchWith>;
declare const history: ReturnType<typeof openHistory>, snapshot: Awaited<ReturnType<typeof history.open>>;
declare const fleet: InstanceType<typeof MemoryFleet>, account: C.BackupAccount, backups: ReturnType<typeof openBackups>;
declare const authenticators: C.Authenticators, library: C.JsonAuthenticators, vault: C.Vault, profile: C.Profile;
declare const creationOptions: PublicKeyCredentialCreationOptions, requestOptions: PublicKeyCredentialRequestOptions;
declare const database: { get(key: string): Promise<string | undefined>; put(key: string, text: string): Promise<void> };
declare const login: (jwk?: object) => Promise<string>, askForPasscode: () => Promise<string>;
declare const sqlite3: import('@sqlite.org/sqlite-wasm').Sqlite3Static, remote: ReturnType<typeof memoryStorage>;
declare const sqlite: Parameters<typeof expoDatabase>[0];
declare const decrypt: (backup: Uint8Array, key: Uint8Array) => void;
declare const showWait: (seconds: number) => void, showRetry: (message: string) => void, tryAgainLater: () => void;
`;

const GIVEN_TO_VERIFY = `
declare const root: string, roots: V.VerifyBundleOptions['roots'], policy: V.BundlePolicy, options: V.VerifyBundleOptions;
declare const entry: V.FleetEntry, verdict: V.Verdict, findings: V.Finding[], served: { url: string; text: string }[];
declare const log: V.LogSource, source: V.PublicationSource;
declare const fetchText: V.LiveOptions['fetchText'], random: V.LiveOptions['random'];
`;

const IMPORTS = /^ import .*$/gm;

/** An example ends at the next tag, or with its comment. */
const examplesIn = (file: string): string[] =>
  [...readFileSync(join(PROJECT, file), 'utf8').matchAll(/@example\n(.*?)^ *\*(?:\/| @)/gms)].map(
    ([, lines = '']) => lines.replace(/^ *\*/gm, ''),
  );

async function importsOf(entries: readonly string[]): Promise<Map<string, string>> {
  const imports = new Map<string, string>();
  for (const entry of entries)
    for (const name of Object.keys(await import(entry)))
      imports.set(name, `import { ${name} } from '${entry}';`);
  return imports;
}

it('every example in a docstring compiles', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-examples-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const imports = await importsOf(ENTRIES);

  const files = globSync('src/**/*.ts', { cwd: PROJECT }).filter((file) => examplesIn(file).length > 0);
  expect(files).toEqual(
    expect.arrayContaining(['src/client/vault/vault.ts', 'src/protocol/trust/verify.ts']),
  );
  for (const file of files) {
    const given = /^src\/(transparency|protocol\/trust)\//.test(file) ? GIVEN_TO_VERIFY : GIVEN_TO_CLIENT;
    // Each platform has its own `openBackups` and `sqliteDatabase`.
    const own = file.includes('/browser/history/') ? await importsOf([BROWSER_ENTRY]) : [];
    const program = [
      ...new Map([...imports, ...own]).values(),
      GIVEN,
      given,
      ...examplesIn(file).flatMap((example) => example.match(IMPORTS) ?? []),
      ...examplesIn(file).map((example) => `{\n${example.replace(IMPORTS, '')}}`),
    ];
    writeFileSync(join(folder, `${file.replaceAll('/', '_')}.mts`), program.join('\n'));
  }
  symlinkSync(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
  const compilerOptions = { noUnusedLocals: false, incremental: false, tsBuildInfoFile: null };
  const config = { extends: join(PROJECT, 'tsconfig.json'), compilerOptions, include: ['*.mts'] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const { status, stdout } = spawnSync(join(PROJECT, 'node_modules/.bin/tsc'), [], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(stdout).toBe('');
  expect(status).toBe(0);
});
