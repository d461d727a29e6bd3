/**
 * A bad day in three data centres, with the commands that people use. One node is lost for good, a survivor
 * restarts and does not vote, and nobody gets a key back. Then the operator publishes an entry that readmits
 * the remaining nodes.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, renameSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { readOperatorConfig } from '../../src/operator/config.ts';
import { inheritedEnvironment, tokenEnvironment } from '../../src/operator/local/layout.ts';
import { MAIN } from '../cli/holdfast.ts';
import { QUICK, TestFleet } from '../e2e/fleet.ts';

const run = promisify(execFile);
let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
});
afterAll(() => fleet?.down());

function publish(...options: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  const operator = join(fleet.folder, 'operator');
  const env = { ...inheritedEnvironment(), ...tokenEnvironment(operator) };
  return run(
    process.execPath,
    [MAIN, 'operator', 'publish', ...options, '--config', join(operator, 'operator.json'), '--json'],
    { env },
  );
}

it('a surviving node that restarts votes again after a published readmission, and the right passcode recovers the key', async () => {
  const key = new Uint8Array(32).fill(7);
  const alice = await fleet.device('alice', 1);
  expect(await alice.deposit(PASSCODE, new Secret(key), normalisePasscode('83120465'), QUICK)).toMatchObject({
    kind: 'deposited',
  });
  await fleet.kill(3);
  await fleet.kill(1);
  await fleet.start(1);
  expect(
    await (await fleet.device('alice', 1)).recover(PASSCODE, normalisePasscode('83120465')),
  ).toMatchObject({ kind: 'unfinished' });

  await publish('--without', 'node-3', '--readmit', 'node-1', 'node-2');
  const phone = await fleet.device('alice', 1);
  await vi.waitFor(
    async () => {
      const wrong = await phone.recover(PASSCODE, normalisePasscode('00000001'));
      expect(wrong).toMatchObject({ kind: 'wrong', sure: true });
    },
    { timeout: 60_000, interval: 500 },
  );
  expect(await phone.recover(PASSCODE, normalisePasscode('00000002'))).toMatchObject({
    kind: 'wrong',
    guessesLeft: 1,
  });
  const got = await phone.recover(PASSCODE, normalisePasscode('83120465'));
  expect(got.kind === 'opened' && Buffer.from(got.opened.secret).equals(Buffer.from(key))).toBe(true);
  // The same entry costs nothing more, and ends when the operator says so.
  expect(await phone.recover(PASSCODE, normalisePasscode('00000003'))).toMatchObject({
    kind: 'wrong',
    guessesLeft: 9,
  });
  await publish('--end-readmission');
});

it('a readmission that fails after the log has admitted it is finished by the same command, which begins no second one', async () => {
  await expect(publish('--readmit', 'node-1', 'node-2')).rejects.toThrow('needs no readmission');
  const readmit = ['--force', '--readmit', 'node-1', 'node-2'];
  const { stateDir } = readOperatorConfig(join(fleet.folder, 'operator', 'operator.json'));
  // A folder in the place of the last bundle makes the command fail when it builds the next one.
  const bundle = join(stateDir, 'bundle.json');
  renameSync(bundle, `${bundle}.aside`);
  mkdirSync(bundle);
  const { stderr } = await publish(...readmit).catch((error) => error);
  const logged = Number(/the witness admitted entry (\d+)/.exec(stderr)?.[1]);
  rmdirSync(bundle);
  renameSync(`${bundle}.aside`, bundle);

  const repeated = await publish(...readmit).catch((error) => error);
  expect(repeated.stderr).toMatch(
    new RegExp(
      `^A readmission leaves.*readmission ${logged} of .* is active.*Nodes that have it: node-., node-`,
      's',
    ),
  );
  const later = await publish(...readmit, '--again', `${logged}`);
  expect(JSON.parse(later.stdout)).toMatchObject({ sequence: logged + 1 });
});

it('publish warns that --end-readmission overrides --readmit', async () => {
  const { stderr } = await publish('--readmit', 'node-1', '--end-readmission');
  expect(stderr).toContain('no node is readmitted');
});
