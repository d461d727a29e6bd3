/** The revisions of the machines' folders, edits of generated files, and the folders for admins. */
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { PaperDeployment } from './paper.ts';

let paper: PaperDeployment;
let stick: string;
const ADMINS = {
  machines: { 'node-2': { admin: 'Bea' }, 'node-3': { admin: 'Carl Ö' }, 'snapshot-job': { admin: 'Bea' } },
};
const CHANGE = { sites: [{ node: { peerCalls: { connectionsMax: 8 } } }] };

const variable = (folder: string, name: string) =>
  new RegExp(`^${name}='(.*)'`, 'm').exec(paper.read(`${folder}/revision.env`))?.[1]?.split(' ');
const revisions = (folder = 'hosts/node-1') => variable(folder, 'revisions');
const filesOn = (admin: string) =>
  globSync('**', { cwd: join(stick, admin) }).filter((path) => statSync(join(stick, admin, path)).isFile());
const tokensOn = (admin: string) =>
  filesOn(admin)
    .filter((path) => path.endsWith('token.object'))
    .map((path) => /node-\d(-spare-\d)?|code-1/.exec(readFileSync(join(stick, admin, path), 'latin1'))?.[0]);

function addWebhookByHand(): string {
  const config = JSON.parse(paper.read('hosts/node-1/etc/node.json'));
  config.tenants[0].eventsUrl = 'https://app.example/events';
  const text = JSON.stringify(config);
  writeFileSync(paper.at('hosts/node-1/etc/node.json'), text);
  return text;
}

/** Release 0.8 wrote none of these files. */
function forgetRevisions(): void {
  for (const path of globSync(['ceremonies/revisions.json', '**/{checksums,revision.env}'], {
    cwd: paper.folder,
  }))
    rmSync(paper.at(path));
}

beforeAll(async () => {
  paper = await PaperDeployment.create();
  stick = join(paper.root, 'stick');
}, 300_000);
beforeEach(() => {
  paper.startOver();
  rmSync(stick, { recursive: true, force: true });
});
afterAll(() => paper?.remove());

test('only a folder that changes gets a new revision, also when it returns to an earlier content', async () => {
  await paper.generate();
  expect(revisions()).toHaveLength(1);
  paper.edit(CHANGE);
  await paper.generate({ dryRun: true });
  expect(revisions()).toHaveLength(1);
  await paper.generate();
  paper.edit();
  await paper.generate();
  const [first, , third] = revisions() ?? [];
  expect(third).toBe(first?.replace(/^1/, '3'));
  expect([revisions('hosts/node-2')?.length, revisions('snapshot-job')?.length]).toEqual([1, 1]);
});

test.for([false, true])(
  'an edited file is kept and reported once (folder of release 0.8: %s)',
  async (isOld) => {
    if (isOld) forgetRevisions();
    const edited = addWebhookByHand();
    const checksum = paper.contents('hosts/node-1/etc/node.json')['hosts/node-1/etc/node.json'];
    expect(await paper.generate()).toMatch(/hosts\/node-1\/etc\/node.json was edited by hand/);
    expect(globSync('edits/**/node.json.*', { cwd: paper.folder }).map((path) => paper.read(path))).toEqual([
      edited,
    ]);
    expect(variable('hosts/node-1', 'inherited_checksums')).not.toContain(checksum);
    expect(await paper.generate()).not.toContain('edited');
  },
);

test('in a folder of release 0.8, files are not reported as edited, and tokens are not exported again', async () => {
  forgetRevisions();
  const before = Object.values(paper.contents('hosts/node-1/etc/*'));
  paper.edit(ADMINS, CHANGE);
  expect(await paper.generate({ export: stick })).not.toContain('edited');
  expect(variable('hosts/node-1', 'inherited_checksums')).toEqual(expect.arrayContaining(before));
  expect(tokensOn('ada')).toEqual([]);
});

test("an admin's folder has only their own machines, no spare, and each token only the first time", async () => {
  paper.edit(ADMINS);
  expect(await paper.generate({ export: stick })).toMatch(
    /bea is for Bea: node-2, snapshot-job\. Only this export/,
  );
  expect(['ada', 'bea', 'carl-ö'].map(tokensOn)).toEqual([['node-1'], ['node-2'], ['node-3']]);
  expect(
    filesOn('ada')
      .filter((path) => !path.startsWith('hosts/node-1/'))
      .sort(),
  ).toEqual([
    ...['clients/ca.pem', 'clients/fleet-entry.json', 'clients/profile.json'],
    ...['fleet/ca.pem', 'fleet/fleet-entry.json', 'fleet/view.json'],
    ...['machines.json', 'release.tar'],
  ]);
  const secret = paper.read('snapshot.secret').trim();
  expect(
    filesOn('ada').filter((path) => readFileSync(join(stick, 'ada', path), 'latin1').includes(secret)),
  ).toEqual([]);
  expect(filesOn('ada').filter((path) => path.includes('shares'))).toEqual([
    'hosts/node-1/etc/node-1.shares.json',
  ]);
  expect(statSync(join(stick, 'ada')).mode & 0o077).toBe(0);

  await expect(paper.generate({ export: stick })).rejects.toThrow(
    /still has the token of node-1.*--resend-token node-1/,
  );
  expect(tokensOn('ada')).toEqual(['node-1']);
  rmSync(stick, { recursive: true });
  await paper.generate({ export: stick });
  expect(['ada', 'bea'].flatMap(tokensOn)).toEqual([]);
  await paper.generate({ export: stick, resendToken: ['node-2'] });
  expect(['ada', 'bea'].flatMap(tokensOn)).toEqual(['node-2']);
});

test('an export warns of an admin with a majority of the nodes', async () => {
  expect(await paper.generate({ export: stick })).toContain('Ada has root on a majority of the nodes');
});

test('two admins never share a folder', async () => {
  paper.edit({ machines: { 'node-2': { admin: 'B C' }, 'node-3': { admin: 'B-C' } } });
  await expect(paper.generate({ export: stick })).rejects.toThrow('B C and B-C would share');
});

test('an export refuses to overwrite an unrelated folder, and then records no token as handed out', async () => {
  paper.edit(ADMINS);
  mkdirSync(join(stick, 'bea'), { recursive: true });
  writeFileSync(join(stick, 'bea/letter.txt'), 'Dear Bob');
  await expect(paper.generate({ export: stick })).rejects.toThrow("is not an admin's folder");
  expect(filesOn('bea')).toEqual(['letter.txt']);
  expect(existsSync(paper.at('ceremonies/delivered-tokens.json'))).toBe(false);
});

test.for([
  [{ 'node-9': {} }, 'expected the name of a site'],
  [{ 'node-1': { ssh: '-oProxyCommand=true' } }, 'expected a destination for ssh'],
  [{ 'node-1': { folder: '/root/my node' } }, 'expected a folder'],
  [{ 'node-1': { folder: '/root' } }, 'expected a folder'],
] as const)('the machines %j are refused', async ([machines, message]) => {
  paper.edit({ machines });
  await expect(paper.generate()).rejects.toThrow(message);
});
