/**
 * Before a witness starts for the first time, `setup` makes its keys once. It never begins a lost record
 * again.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { Agent, request } from 'undici';
import { afterAll, expect, it, vi } from 'vitest';
import { parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { Shim, SILENCE } from '../../hsm/pkcs11/faults/shim.ts';
import { PIN, SOFTHSM } from '../../hsm/pkcs11/softhsm.ts';
import { addWitness, certify, environmentOf, makeWitnessFolder, setUp, start } from './witness-folder.ts';

vi.setConfig({ testTimeout: 300_000 });
const site = makeWitnessFolder();
afterAll(site.remove);
const LOG = {
  origin: 'log.example/one',
  rootsDir: 'roots',
  operator: { host: '127.0.0.1', port: 0, clients: ['0'.repeat(64)] },
};

it('witness setup creates each key once, and prints the same output on a second run', () => {
  addWitness(site, 'whole', { name: 'witness.example/w', log: LOG });
  const made = setUp(site, 'whole');
  expect(parseVkey(made.witness)).toMatchObject({ name: 'witness.example/w', type: 4 });
  expect(parseVkey(made.log!)).toMatchObject({ name: 'log.example/one', type: 1 });
  expect(setUp(site, 'whole')).toEqual(made);
  expect(JSON.parse(readFileSync(site.path('whole', 'data', 'log', 'decided.json'), 'utf8'))).toMatchObject({
    size: 0,
  });
});

it('setup creates no log key for a witness without a log', () => {
  addWitness(site, 'cosigner', { name: 'third.example' });
  expect(setUp(site, 'cosigner')).not.toHaveProperty('log');
});

it('witness setup refuses to start over if the token has keys but the setup record is gone', () => {
  addWitness(site, 'lost', { name: 'witness.example/w', log: LOG });
  setUp(site, 'lost');
  rmSync(site.path('lost', 'data', 'log'), { recursive: true });
  expect(() => setUp(site, 'lost')).toThrow(/the key of the log already/);
  rmSync(site.path('lost', 'data'), { recursive: true });
  expect(() => setUp(site, 'lost')).toThrow(/the key of the witness already/);
});

it('setup ends with the cause if the HSM is silent or its module crashes, and can be run again', () => {
  const shim = new Shim(site.path());
  const token = { module: shim.module, label: 'silent', pin: { fd: 0 } };
  const config = addWitness(site, 'silent', { name: 'witness.example/w', token });
  const run = (seconds: string) =>
    execFileSync(process.execPath, [MAIN, 'witness', 'setup', '--config', config], {
      env: { ...environmentOf(site, 'silent'), HOLDFAST_HSM_TIMEOUT_SECONDS: seconds },
      input: PIN,
      stdio: 'pipe',
    });
  shim.set({ function: 'C_Login', ...SILENCE });
  expect(() => run('5')).toThrow(/the HSM did not answer C_Login within 5 s/);
  shim.set({ function: 'C_Login', action: 'abort' });
  expect(() => run('')).toThrow(/the PKCS#11 module crashed/);
  shim.heal();
  run('');
});

it('setup also takes the PIN from a descriptor, as a node does', () => {
  const token = { module: SOFTHSM, label: 'piped', pin: { fd: 0 } };
  const config = addWitness(site, 'piped', { name: 'witness.example/w', token });
  const args = [MAIN, 'witness', 'setup', '--config', config, '--json'];
  const run = (input: string) =>
    execFileSync(process.execPath, args, {
      env: environmentOf(site, 'piped'),
      input,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  expect(() => run('')).toThrow(/token.pin.fd: file descriptor 0 is empty/);
  expect(JSON.parse(run(`${PIN}\n`))).toMatchObject({
    witness: expect.stringContaining('witness.example/w'),
  });
});

it('setup keeps the TLS key in a token of its own if one is configured', async () => {
  const tls = {
    host: '127.0.0.1',
    port: 0,
    tlsCertificateFile: 'tls.pem',
    tlsToken: { label: 'tls', pinFile: 'pin' },
  };
  addWitness(site, 'careful', { name: 'witness.example/w', public: tls });
  const args = ['--init-token', '--free', '--label', 'tls', '--pin', PIN, '--so-pin', '12345678'];
  execFileSync('softhsm2-util', args, { env: environmentOf(site, 'careful'), stdio: 'pipe' });
  const made = setUp(site, 'careful');
  expect(setUp(site, 'careful')).toEqual(made);
  const agent = new Agent({ connect: { ca: await certify(site, { careful: made }) } });
  const running = await start(site, 'careful');
  const { statusCode, body } = await request(`${running.url}/ready`, { dispatcher: agent });
  await body.dump();
  expect(statusCode).toBe(200);
  await agent.close();
  expect(await running.stop()).toBe(0);
});
