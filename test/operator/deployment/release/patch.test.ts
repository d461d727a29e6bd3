/**
 * Tests the signing of patch releases as in docs/operate/upgrade.md, by three people of whom the operator and the
 * observer also hold cards. The tests build on each other.
 */
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { kindOf } from '../../../../src/operator/ceremony/plans/kinds.ts';
import { verifyTranscript } from '../../../../src/operator/ceremony/transcript/verify.ts';
import { planResumption } from '../../../../src/operator/cli/deploy/resume.ts';
import { load } from '../../../../src/operator/cli/deploy/steps.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { listenersAt, reachSites } from '../../../../src/operator/deployment/hosts/node-access.ts';
import { utf8 } from '../../../../src/protocol/base/bytes.ts';
import { hash } from '../../../../src/protocol/statements/signed.ts';
import { Machine, pathWithCommand, Room } from '../../../docs/machines.ts';
import { indentedCommand } from '../../../docs/pages.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { example, save } from '../example.ts';

const command = (start: string): string => indentedCommand('docs/operate/upgrade.md', start);
const ATTEST = command('holdfast ceremony attest');
const REMOTE = command('holdfast deploy sign --remote');
const GIVE = command('holdfast custodian give');
const NODES = ['node-1', 'node-2', 'node-3'];

const folder = mkdtempSync(join(tmpdir(), 'holdfast-patch-'));
const operator = new Machine(join(folder, 'vault'), join(folder, 'vault'));
const room = new Room();
const at = (path: string) => join(operator.home, path);
const read = (path: string) => readFileSync(at(path), 'utf8');
let firstScreen: string;
let file: ReturnType<typeof example>;

function build(version: string, ...paths: string[]): Promise<unknown> {
  const root = layOut(folder);
  const pack = (path: string) =>
    pipeline(packRelease(root, collect(root, { ...FACTS, version })), createWriteStream(at(path)));
  return Promise.all(paths.map(pack));
}
const observersBuild = /dist\S+/.exec(ATTEST)![0];

function give(name: string) {
  const custodian = new Machine(join(folder, name), operator.home);
  return custodian.type(`PATH='${pathWithCommand(custodian.home)}' ${GIVE}`, room.custodian(name, 'release'));
}
const untilWaiting = () =>
  expect.poll(() => operator.screen, { timeout: 60_000 }).toContain(`in this folder: ${GIVE}`);

beforeAll(async () => {
  mkdirSync(at('dist'), { recursive: true });
  await operator.type(`export PATH='${pathWithCommand(operator.home)}'`);
  const keys = new Map<string, string>();
  for (const name of ['Ada', 'Bea'])
    keys.set(name, (await operator.type(`holdfast ceremony key --out ${name.toLowerCase()}.key`)).trim());
  file = { ...example((name) => keys.get(name)!), organisation: 'Acme', snapshots: undefined };
  for (const site of file.sites) Object.assign(site, { operator: undefined, custodians: undefined });
  file.people.custodians = ['Ada', 'Bea', 'Carl'];
  await build('1.0.0', 'release.tar');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the operator and the observer may hold cards only with signersHoldCards, which the transcript records', async () => {
  expect(() => readDeployment(save(operator.home, file))).toThrow(/Ada is also .*signersHoldCards/);
  file.people.signersHoldCards = true;
  const twice = { ...file, people: { ...file.people, custodians: ['Ada', 'Ada', 'Carl'] } };
  expect(() => readDeployment(save(operator.home, twice))).toThrow('Ada is also people.custodians.0');
  save(operator.home, file);
  firstScreen = await operator.type('holdfast deploy ceremony', room.person);
  expect(verifyTranscript(read('ceremonies/1-deployment/transcript.jsonl')).attendance).toEqual([
    'Ada is also a custodian.',
    'Bea is also a custodian.',
  ]);
});

test('the ceremony for three sites takes 41 prompts: it asks once about all tokens, and reads back every card', () => {
  expect(room.questions).toBe(41);
  expect(firstScreen.match(/now reads their own copy back/g)).toHaveLength(room.cards.size);
  const questions = firstScreen.split('yes, no or exception> ');
  for (const statement of ['the program shows SoftHSM for', 'will be able to open every share'])
    expect(
      questions.filter((text) => text.includes(statement)),
      statement,
    ).toHaveLength(1);
  for (const token of NODES.flatMap((node) => [node, `${node}-spare-1`]))
    expect(firstScreen).toContain(`the program shows SoftHSM for ${token},`);
});

test('signing a patch release in person takes 7 prompts, and none is for the absent custodian', async () => {
  await build('1.0.1', 'release.tar');
  room.questions = 0;
  const screen = await operator.type('holdfast deploy sign', room.person);
  expect(screen).not.toContain('Carl (custodian)');
  expect(room.questions).toBe(7);
  // The observer checks the room, the program and the release before anybody types a card.
  const [beforeCards = ''] = screen.split('Row 1> ');
  expect(beforeCards).toMatch(/Read aloud: the digest of the program.*Read aloud: the measurement/s);
  expect(beforeCards).toMatch(
    /door is closed.*on no network.*words of the digest.*I built 1.0.1.*words of the measurement/s,
  );
  expect(read('hosts/node-1/manifest.note')).toContain('1.0.1');
  expect(await operator.type('holdfast ceremony verify --dir ceremonies/2-*')).toContain(
    'Of the custodians, Ada, Bea gave their cards in the room.',
  );
});

test('remote signing begins only if every observer has attested a build of the same code', async () => {
  await build('1.0.2', 'release.tar');
  await build('1.0.1', observersBuild);
  const refusal = async () => (await operator.try(REMOTE)).screen;
  await operator.type(ATTEST);
  expect(await refusal()).toContain('Bea has built other code');
  const old = JSON.parse(read('bea.json'));
  await build('1.0.2', observersBuild);
  await operator.type(ATTEST.replace('bea.key', 'ada.key'));
  expect(await refusal()).toContain('which no observer in the file has');
  writeFileSync(at('bea.json'), JSON.stringify({ ...old, release: JSON.parse(read('bea.json')).release }));
  expect(await refusal()).toContain('Bea has not signed that they built this release');
  await operator.type(ATTEST);
  const second = { name: 'Ben', key: 'A'.repeat(43) };
  save(operator.home, { ...file, people: { ...file.people, observers: [...file.people.observers, second] } });
  expect(await refusal()).toContain('Ben has not signed');
  save(operator.home, file);
  expect(existsSync(at('ceremonies/3-remote-signing'))).toBe(false);
});

test('remote signing records which custodians gave their cards, also after an interruption', async () => {
  const signing = operator.type(REMOTE, room.person);
  await untilWaiting();
  for (const name of ['Carl', 'Bea']) await give(name);
  await signing;
  expect(read('hosts/node-1/manifest.note')).toContain('1.0.2');
  const transcript = 'ceremonies/3-remote-signing/transcript.jsonl';
  expect(await operator.type(`holdfast ceremony verify --transcript ${transcript}`)).toMatch(
    /Nobody met.*Bea signed that they built the release.*the cards of Carl, Bea were given/s,
  );
  expect(verifyTranscript(read(transcript)).signers).toMatchObject([{ name: 'Ada' }]);

  const lines = read(transcript).split(/(?<=\n)/);
  const unlocked = lines.findIndex((line) => line.includes('"custody/unlocked"'));
  writeFileSync(at(transcript), lines.slice(0, unlocked + 1).join(''));
  for (const made of ['manifest.note', 'signatures'])
    rmSync(at(`ceremonies/3-remote-signing/${made}`), { recursive: true });
  rmSync(at('release.tar.note'));
  room.excuses = /interrupted/;
  const resumed = operator.type(REMOTE, (shown) => (shown.endsWith('(name)> ') ? 'Ada' : room.person(shown)));
  await untilWaiting();
  for (const name of ['Ada', 'Carl']) await give(name);
  await resumed;
  expect(verifyTranscript(read(transcript)).exceptions.at(-1)?.text).toContain('Ada, Carl gave their cards');
});

test('switching to per-node secrets gives each host its own digest, even if the file sets a shared one', async () => {
  const digests = () =>
    NODES.map((node) => JSON.parse(read(`hosts/${node}/etc/node.json`)).snapshotSecretDigest);
  const shared = hash(utf8(read('snapshot.secret').trim()));
  expect(digests()).toEqual([shared, shared, shared]);
  expect((await operator.try('holdfast doctor')).screen).toContain('secrets: per-node');
  Object.assign(file, { snapshots: { secrets: 'per-node' }, node: { snapshotSecretDigest: shared } });
  save(operator.home, file);
  await operator.type('holdfast deploy generate');
  expect(digests()).toEqual(NODES.map((node) => hash(utf8(read(`snapshot-job/etc/${node}.secret`).trim()))));
  expect(new Set([shared, ...digests()]).size).toBe(4);
  expect(JSON.parse(read('snapshot-job/etc/snapshots.json')).secretFile).toEqual(
    NODES.map((node) => `${node}.secret`),
  );
  expect((await operator.try('holdfast doctor')).screen).not.toContain('secrets: per-node');
});

test("no command sends a node's secret to an address that may belong to another node", async () => {
  file.sites[2].metrics = '127.0.0.3:9464';
  const deployment = readDeployment(save(operator.home, file));
  const ask = (...metrics: string[]) => listenersAt(deployment, metrics);
  expect(ask('http://127.0.0.3:9464', 'node-1=http://127.0.0.1:9001')).toHaveLength(2);
  for (const metrics of [
    ['http://127.0.0.1:9001'],
    ['http://127.0.0.1:9464'],
    ['node-1=http://127.0.0.1:9001', 'node-2=http://127.0.0.1:9001'],
    ['node-1=http://127.0.0.3:9464', 'http://127.0.0.3:9464'],
  ])
    expect(() => ask(...metrics), `${metrics}`).toThrow('name the one at');
  expect(await reachSites(deployment, deployment.sites.slice(0, 1))).toMatchObject([{ endpoint: undefined }]);
});

test('signing takes 5 prompts if each card is typed in one answer, which leaves one for each of three admins', async () => {
  await build('1.0.3', 'release.tar');
  const cards = ['Bea', 'Carl'].map((name) =>
    room.cards
      .get(`${name}: release`)
      ?.match(/(?<= \d\. ).*/g)
      ?.join(' '),
  );
  operator.prompts = 0;
  await operator.type('holdfast deploy sign', (shown) =>
    shown.endsWith('Row 1> ') ? cards.shift() : room.person(shown),
  );
  expect(operator.prompts).toBe(5);
});

test("the observer's last answer can still be an exception or a refusal, and takes only her own key", async () => {
  await build('1.0.4', 'release.tar');
  const answers = ['ada.key', 'exception', 'no'];
  const { code, screen } = await operator.try('holdfast deploy sign', (shown) =>
    shown.endsWith('Bea (observer): path of your signing key> ') ? answers.shift() : room.person(shown),
  );
  expect([code === 0, answers]).toEqual([false, []]);
  expect(screen).toMatch(/another key for Bea.*Bea \(observer\) did not confirm/s);
  expect(read('ceremonies/5-release-signing/transcript.jsonl')).toContain('"step":"exception"');
  expect(read('hosts/node-1/manifest.note')).toContain('1.0.3');
});

test('a ceremony that an earlier release began without checklists is continued without them', async () => {
  const context = await load({ file: at('holdfast.yaml') });
  const wanted = firstParameters(context.deployment, context.release, Date.now());
  const earlier = { ...wanted, checklists: undefined, custody: { ...wanted.custody, inOneTurn: undefined } };
  const { parameters } = kindOf('deployment').plan(earlier);
  const begun = { folder, plan: 'deployment', parameters, shareDigests: {}, lines: [] };
  expect(planResumption(begun, kindOf('deployment').plan(wanted), context.deployment)).toEqual({
    parameters,
    changes: [],
  });
});
