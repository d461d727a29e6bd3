/**
 * litewitness (filippo.io/torchwood), which others wrote and run, cosigns our running log as a cosigner.
 * `scripts/setup.sh --go` installs it. It keeps its key in an ssh-agent.
 * @needs go
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { inclusionProof } from '../../../src/protocol/tlog/merkle.ts';
import { formatProof } from '../../../src/protocol/tlog/proof.ts';
import { makeBundle } from '../../../src/protocol/trust/bundle.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { end } from '../../end.ts';
import { TestLog } from './running-log.ts';

const TOOLS = join(import.meta.dirname, '../../../node_modules/.bin');
/** Each start is a process, perhaps on a busy machine. */
const STARTS_MS = 300_000;

describe.runIf(existsSync(join(TOOLS, 'litewitness')))('litewitness', () => {
  const children: ChildProcess[] = [];
  let at: TestLog;
  let root = '';

  const run = (program: string, ...args: string[]) => {
    const env = { ...process.env, SSH_AUTH_SOCK: at.site.path('litewitness.sock') };
    return execFileSync(program, args, { cwd: at.site.folder, env, encoding: 'utf8', stdio: 'pipe' });
  };

  /** Starts a program, and waits until its output matches. */
  async function begin(ready: RegExp, program: string, ...args: string[]): Promise<string> {
    const child = spawn(program, args, { cwd: at.site.folder, stdio: ['ignore', 'pipe', 'pipe'] });
    children.push(child);
    let words = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (words += chunk));
    await vi.waitFor(() => expect(words).toMatch(ready), STARTS_MS);
    return words;
  }

  beforeAll(async () => {
    at = await TestLog.make();
    const { log } = at.vkeys;
    await begin(/Agent pid/, 'ssh-agent', '-D', '-a', at.site.path('litewitness.sock'));
    run('ssh-keygen', '-t', 'ed25519', '-N', '', '-f', 'key');
    run('ssh-add', 'key');
    const [, fingerprint = ''] = run('ssh-add', '-l').split(' ');
    run(join(TOOLS, 'witnessctl'), 'add-log', '-origin', log.name);
    run(join(TOOLS, 'witnessctl'), 'add-key', '-origin', log.name, '-key', log.text);
    // It takes the place of our own cosigner.
    await at.third.stop();
    const { host } = new URL(at.third.url);
    const words = await begin(
      /listening/,
      join(TOOLS, 'litewitness'),
      '-name',
      'lite.example/w',
      '-key',
      fingerprint,
      '-listen',
      host,
    );
    const [, vkey = ''] = /vkey="?([^"\s]+)/.exec(words) ?? [];
    at.askOnly({ vkey, url: `http://${host}` });
    root = at.rotate({ cosigners: [vkey] });
    await at.startKeeper();
  }, STARTS_MS);
  afterAll(async () => {
    await Promise.all(children.map((child) => end(child)));
    await at?.close();
  });

  /** @returns the checks that a client finds failed after one more entry */
  async function failedAfterEntry(): Promise<string[]> {
    const { text } = await at.admit();
    await at.countersign();
    const { size, read } = at.world.tree;
    const proof = formatProof({
      index: size - 1,
      hashes: await inclusionProof(size - 1, size, read),
      checkpoint: await at.checkpoint(),
    });
    const { checks } = verifyBundle(makeBundle({ entry: text, proof, roots: [root] }).line, {
      roots: at.roots,
      policy: { minCosigners: 1, allowSimulated: true },
      nowMs: Date.now(),
      purpose: { kind: 'register' },
      verify: verifyP256,
    });
    return checks.filter(({ result }) => result === 'failed').map(({ name }) => name);
  }

  it(
    'cosigns our log as it grows and after it restarts, and a client needs and accepts these cosignatures',
    async () => {
      for (let size = 1; size <= 5; size += 1)
        expect(await failedAfterEntry(), at.keeper.output()).toEqual([]);
      // The log forgets which size its cosigner has, and learns it from the answer 409.
      await at.keeper.stop();
      await at.startKeeper();
      expect(await failedAfterEntry(), at.keeper.output()).toEqual([]);
      await end(children.at(-1));
      expect(await failedAfterEntry()).toEqual(['third-parties']);
    },
    STARTS_MS,
  );
});
