/**
 * Tests the commands of docs/operate/tpm-custody.md when they are interrupted, run twice at once, or run with
 * --check. The sites are on SoftHSM, so no host is needed. ceremonies/first-root.test.ts tests with hosts.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { holdFirstCeremony, load, writeFiles } from '../../../../src/operator/cli/deploy/steps.ts';
import { machineRecipient } from '../../../../src/operator/deployment/logged/operator-secrets.ts';
import { rootCeremony } from '../../../../src/operator/deployment/logged/root-ceremony.ts';
import { fetchSignedRoots } from '../../../../src/operator/deployment/logged/roots.ts';
import { withLockFile } from '../../../../src/platform/exports/deployment.ts';
import { DRILL_FORMAT } from '../../../../src/protocol/exports/spares.ts';
import { holdfast, MAIN, ran } from '../../../cli/holdfast.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { standbyRoot } from '../../../protocol/trust/standby-world.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-sitting-'));
const at = (path: string): string => join(folder, path);
const read = (path: string): string => readFileSync(at(path), 'utf8');
const prompter = new ScriptedPrompter();
const content = {
  ...example((name) => prompter.keyOf(name)),
  level: 'logged',
  logged: {
    witness: 'witness/offer.json',
    cosigners: ['third/offer.json'],
    standby: { offer: 'standby/offer.json' },
  },
};
for (const site of content.sites.slice(1)) site.spare = undefined;
const file = save(folder, content);
const PARTNERS = { witness: ['--log'], third: [], standby: ['--standby', at('witness/offer.json')] };

const deploy = (...words: string[]) => holdfast('deploy', ...words, '--file', file);
/** Runs `holdfast witness` in a process of its own, because each witness has its own SoftHSM. */
const witness = (name: string, ...words: string[]) =>
  ran('env', [
    '-u',
    'SOFTHSM2_CONF',
    process.execPath,
    MAIN,
    'witness',
    ...words,
    '--config',
    at(`${name}/witness.json`),
  ]);
const offer = (name: string, ...role: string[]) =>
  witness(name, 'init', '--url', `https://${name}.example`, '--softhsm', ...role);

beforeAll(async () => {
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(at('release.tar')),
  );
  for (const [name, role] of Object.entries(PARTNERS))
    expect(await offer(name, ...role)).toMatchObject({ code: 0 });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('init reuses the keys of an interrupted run, and changes nothing once it has finished', async () => {
  mkdirSync(at('new'));
  const flags = ['--custody', 'tpm', '--authority', '--operator-key', at('new/ada.key')];
  const init = async () =>
    expect(await holdfast('init', ...flags, '--file', at('new/holdfast.yaml'))).toMatchObject({ code: 0 });
  const kept = () => ['ada.key', 'ca-key.pem', 'holdfast.yaml'].map((name) => read(`new/${name}`));
  await init();
  const before = kept();
  for (const name of ['ca.pem', 'holdfast.yaml']) rmSync(at(`new/${name}`));
  await init();
  expect(kept()).toEqual(before);
  expect(
    new X509Certificate(read('new/ca.pem')).checkPrivateKey(createPrivateKey(read('new/ca-key.pem'))),
  ).toBe(true);

  writeFileSync(at('new/holdfast.yaml'), 'runtime: appliance # filled in');
  await init();
  expect(read('new/holdfast.yaml')).toContain('filled in');
});

test('--check begins no ceremony, refuses a wrong signing key, and warns of an unused one', async () => {
  await holdfast('ceremony', 'key', '--out', at('other.key'));
  const check = (key: string) => deploy('ceremony', '--root', '--check', '--key', key);
  expect((await check(`Ada=${at('other.key')}`)).err).toContain('name another key for Ada');
  expect(await check(at('other.key'))).toMatchObject({
    code: 0,
    out: expect.stringContaining('The checks have passed'),
    err: expect.stringContaining('other.key is not used: --key takes NAME=FILE'),
  });
  expect(existsSync(at('ceremonies'))).toBe(false);
});

test("the observer is shown every partner's key before confirming the keys", async () => {
  prompter.refuse = /those that their owners told me/;
  await expect(holdFirstCeremony(file, prompter)).rejects.toThrow('checklist/sources');
  for (const name of Object.keys(PARTNERS)) {
    const { vkey, log } = JSON.parse(read(`${name}/offer.json`));
    for (const key of log ? [vkey, log.vkey, log.rootKey] : [vkey])
      expect(prompter.shown.at(-1)).toContain(key);
  }
  // The snapshot secrets exist already, so an interruption after the last signature loses nothing.
  expect(existsSync(at('snapshot-secrets/node-1.secret'))).toBe(true);
});

test('a ceremony that has already begun skips --check, and resumes only with the same partners', async () => {
  expect((await deploy('ceremony', '--root', '--check')).out).toContain('were not checked');
  save(folder, { ...content, logged: { ...content.logged, standby: undefined } });
  await expect(holdFirstCeremony(file, prompter)).rejects.toThrow('began with another command or file');
  save(folder, content);
});

test('a resumed ceremony hands out no card until the observer has checked for cameras', async () => {
  prompter.excused = { by: { role: 'observer', name: 'Bea' }, text: 'the next day' };
  prompter.refuse = /no camera sees/;
  await expect(holdFirstCeremony(file, prompter)).rejects.toThrow('custody/handover: Bea');
  expect(prompter.cardsOf.size).toBe(0);
});

test('the first ceremony signs the same root as "deploy root" would, including the standby witness', async () => {
  await holdFirstCeremony(file, prompter);
  expect(await rootCeremony(await load({ file }), false, Date.now())).toBeUndefined();
  expect((await witness('standby', 'join', at('request.json'))).err).toContain('names this standby');
});

test("a second command cannot write the operator's keys and files while the lock is held", async () => {
  const context = await load({ file });
  await withLockFile(`${file}.lock`, async () => {
    await expect(writeFiles(context)).rejects.toMatchObject({ code: 'overloaded' });
    await expect(machineRecipient(context.deployment)).rejects.toMatchObject({ code: 'overloaded' });
  });
});

test("a second command cannot make a witness's tokens or sign its root while the lock is held", async () => {
  const joined = () => witness('witness', 'join', at('request.json'), '--yes');
  await withLockFile(at('witness/witness.json.lock'), async () => {
    for (const { err } of [await offer('witness', '--log'), await joined()])
      expect(err).toContain('another command');
  });
  expect(existsSync(at('witness/roots/1.root.json'))).toBe(false);
  expect(await joined()).toMatchObject({ code: 0 });
});

test('a cosigner joins only after confirmation, and only if the root names it', async () => {
  const before = read('third/witness.json');
  expect((await witness('third', 'join', at('request.json'))).err).toContain('no terminal to confirm at');
  expect(read('third/witness.json')).toBe(before);
  await offer('stranger');
  expect((await witness('stranger', 'join', at('request.json'), '--yes')).err).toContain(
    'does not name this cosigner',
  );
});

test('the operator accepts a root from the witness only if its own ceremony has signed it', async () => {
  await witness('local', 'init', '--url', 'https://127.0.0.1', '--softhsm', '--self-signed');
  const [key, cert] = [read('local/tls-key.pem'), read('local/tls.pem')];
  let served = (await standbyRoot()).text;
  const server = createServer({ key, cert }, (_, response) => response.end(served));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  writeFileSync(
    at('witness/offer.json'),
    JSON.stringify({ ...JSON.parse(read('witness/offer.json')), url, authority: cert }),
  );
  const { deployment, ceremonies } = await load({ file });

  await expect(fetchSignedRoots(deployment, ceremonies)).rejects.toThrow(
    'no ceremony of this deployment signed',
  );
  served = read('witness/roots/1.root.json');
  await fetchSignedRoots(deployment, ceremonies);
  expect(read('roots/1.root.json')).toBe(served);
});

test.for([
  ['node-2', '{"shares":0}', 'was exported for node-2'],
  ['node-1', '{"shares":1}', 'not whole'],
  ['node-1', '{"shares":0}', 'The checks have passed'],
])(
  '"deploy replace --check" with copies exported for %s that end with %s prints "%s"',
  async ([site, end, words]) => {
    const header = JSON.stringify({ format: DRILL_FORMAT, node: '0'.repeat(64), site });
    writeFileSync(at('copies.jsonl'), `${header}\n${end}\n`);
    const token = `node-1=${at('ceremonies/1-deployment/node-1')}`;
    const { out, err } = await deploy(
      'replace',
      'node-1',
      '--check',
      '--copies',
      at('copies.jsonl'),
      '--softhsm',
      token,
    );
    expect(out + err).toContain(words);
  },
);
