/**
 * Attack: an administrator who prepares the HSMs puts a key into one and keeps a copy, which opens whatever
 * is sealed to that key. They make a token with a known PIN before the ceremony, or, knowing the PIN, import
 * a key during it under the name that the ceremony looks for. In both cases the ceremony ends with the
 * reason, and there is no fleet.
 */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SOFTHSM_MODULE } from '../../../src/hsm/provisioning/locations.ts';
import { developmentFleet } from '../../../src/operator/ceremony/plans/development-fleet.ts';
import { executePlan } from '../../../src/operator/ceremony/run/execute.ts';
import { rehearsalParameters } from '../../../src/operator/ceremony/run/rehearsal.ts';
import { runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { parseTranscript, Transcript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { DevelopmentWorkspace } from '../../../src/operator/local/workspace.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { exampleParameters, ScriptedPrompter } from './prompter.ts';

const WAIT_MS = 300_000;
const INIT_TOKEN = join(import.meta.dirname, '../../../softhsm/init-token.sh');

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-planted-'));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const write = (file: string, text: string | Uint8Array): string => {
  writeFileSync(file, text, { mode: 0o600 });
  return file;
};

/** Puts a sealing key into the token whose private half is also in a file. */
function plant(token: string, pinFile: string): void {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = write(join(token, 'copy.der'), privateKey.export({ format: 'der', type: 'pkcs8' }));
  execFileSync(
    'pkcs11-tool',
    [
      '--module',
      SOFTHSM_MODULE,
      '--token-label',
      'node-1',
      '--login',
      '--pin',
      'env:PIN',
      '--write-object',
      key,
    ].concat([
      '--type',
      'privkey',
      '--label',
      'holdfast-sealing',
      '--id',
      '01',
      '--usage-derive',
      '--sensitive',
    ]),
    {
      stdio: 'pipe',
      env: {
        ...process.env,
        SOFTHSM2_CONF: join(token, 'softhsm2.conf'),
        PIN: readFileSync(pinFile, 'utf8').trim(),
      },
    },
  );
}

it(
  'the ceremony detects a token that already holds a key, and creates nothing in it',
  async () => {
    const where = join(folder, 'before');
    const token = join(where, 'node-1');
    mkdirSync(token, { recursive: true, mode: 0o700 });
    const pins = ['so-pin', 'pin'].map((name, i) => write(join(folder, name), `${'1234'.repeat(2 + i)}\n`));
    execFileSync(INIT_TOKEN, [token, 'node-1', ...pins], { stdio: 'pipe' });
    plant(token, pins[1]!);
    const prompter = new ScriptedPrompter();
    const parameters = rehearsalParameters(exampleParameters('first-fleet'), prompter);
    await expect(
      runCeremony({ kind: 'first-fleet', folder: where, parameters, prompter }),
    ).rejects.toMatchObject({
      message: expect.stringContaining(
        'it was never initialised: nothing is in it, and nobody has a PIN of it',
      ),
    });
    const { lines } = parseTranscript(readFileSync(join(where, 'transcript.jsonl'), 'utf8'));
    expect(lines.map(({ step }) => step)).not.toContain('node-1/fresh');
    expect(existsSync(join(where, 'fleet-entry.json'))).toBe(false);
  },
  WAIT_MS,
);

// The key is imported while the token's own process is idle. SoftHSM overlooks an object that another process
// creates during one of its own writes, so an import at a random moment may go unseen until the node starts.
it.each([
  [
    'before the ceremony looks for that key',
    /C_GenerateKeyPair.*"holdfast-identity"/,
    'CKA_ALWAYS_SENSITIVE',
  ],
  ['before the ceremony makes that key', /C_FindObjectsInit.*"holdfast-sealing"/, 'already has an object'],
  ['before the ceremony reads that key back', /C_GenerateKeyPair.*"holdfast-sealing"/, 'have the same label'],
])(
  "the ceremony detects a key that is imported under the name of a node's key %s, and creates no fleet",
  async (_, lastCall, reason) => {
    const where = mkdtempSync(join(folder, 'during-'));
    let planted = false;
    const workspace = new DevelopmentWorkspace(where, systemRandom, (action) => {
      if (planted || !lastCall.test(action)) return;
      planted = true;
      plant(join(where, 'node-1'), join(where, 'node-1', 'pin'));
    });
    const node = {
      region: 'here',
      operator: 'Development',
      url: 'https://127.0.0.1:1',
      publicPort: 1,
      peerPort: 2,
      metricsPort: 3,
    };
    const plan = developmentFleet({
      namespace: 'holdfast-test',
      tenant: 'test',
      quorum: 2,
      validFrom: '2026-01-01T00:00:00Z',
      validUntil: '2036-01-01T00:00:00Z',
      pages: 2,
      nodes: [1, 2, 3].map((i) => ({ ...node, name: `node-${i}` })),
      accountsPort: 4,
    });
    const transcript = join(where, 'transcript.jsonl');
    try {
      // The calls do not name their token. With one step at a time, the first that matches is node-1's.
      const ceremony = executePlan(plan, workspace, new Transcript(transcript, Date.now), {
        sequential: true,
      });
      await expect(ceremony).rejects.toThrow(reason);
    } finally {
      workspace.close();
    }
    expect(planted).toBe(true);
    const steps = parseTranscript(readFileSync(transcript, 'utf8')).lines.map(({ step }) => step);
    expect(steps).not.toContain('node-1/sealing');
    expect(existsSync(join(where, 'fleet-entry.json'))).toBe(false);
  },
  WAIT_MS,
);
