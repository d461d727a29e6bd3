/**
 * Tests mistakes on the way to `level: logged`, without nodes. test/docs/production-guide.test.ts runs the full
 * procedure.
 */
import {
  cpSync,
  createWriteStream,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { collect, packRelease } from '../../../src/node/release/archive.ts';
import { warningsOf } from '../../../src/operator/ceremony/plans/kind.ts';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { renderHtml } from '../../../src/operator/ceremony/script/html.ts';
import { buildScript } from '../../../src/operator/ceremony/script/script.ts';
import { readOperatorConfig } from '../../../src/operator/config.ts';
import { firstParameters } from '../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../../src/operator/deployment/ceremonies/history.ts';
import { custodyParameters } from '../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { readDeployment } from '../../../src/operator/deployment/file/read.ts';
import { generate } from '../../../src/operator/deployment/generate.ts';
import {
  machineRecipient,
  writeOperatorSecrets,
} from '../../../src/operator/deployment/logged/operator-secrets.ts';
import { rootCeremony } from '../../../src/operator/deployment/logged/root-ceremony.ts';
import { readRelease } from '../../../src/operator/deployment/release/release.ts';
import { plannedOf } from '../../../src/operator/publish/open-context.ts';
import { spkiOf } from '../../../src/platform/x509.ts';
import { readConfig } from '../../../src/transparency/witness/config.ts';
import { readRoots } from '../../../src/transparency/witness/root-files.ts';
import { MAIN, ran } from '../../cli/holdfast.ts';
import { FACTS, layOut } from '../../node/release/small.ts';
import { aKey, exampleParameters, ScriptedPrompter } from '../ceremony/prompter.ts';
import { example, save } from './example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-logged-'));
const at = (path: string) => join(folder, path);
const read = (path: string) => readFileSync(at(path), 'utf8');
const prompter = new ScriptedPrompter();
const file = example((name) => prompter.keyOf(name));
const logged = { witness: 'witness/offer.json', cosigners: ['third/offer.json'] };
const LONG = { timeout: 900_000 };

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
const joined = (name: string, request = 'request.json') => witness(name, 'join', at(request), '--yes');

async function load(changes: object = {}) {
  const deployment = readDeployment(save(folder, { ...file, level: 'logged', logged, ...changes }));
  return {
    deployment,
    ceremonies: new CeremonyHistory(deployment),
    release: await readRelease(deployment),
    softHsms: new Map(),
  };
}

/** Signs a root as `holdfast deploy root` does, and returns the kind of ceremony that it held. */
async function signRoot(changes: object = {}): Promise<string | undefined> {
  const context = await load(changes);
  const wanted = await rootCeremony(context, false, Date.now());
  const ceremony = at(`ceremonies/${context.ceremonies.nextNumber}-${wanted?.kind}`);
  if (wanted) await runCeremony({ ...wanted, folder: ceremony, prompter, shares: [at('ceremonies')] });
  const ceremonies = new CeremonyHistory(context.deployment);
  await writeOperatorSecrets(context.deployment, ceremonies);
  generate(context.deployment, ceremonies, context.release);
  return wanted?.kind;
}

beforeAll(async () => {
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(at('release.tar')),
  );
  for (const site of file.sites.slice(1)) site.spare = undefined;
  const { deployment, release } = await load();
  const parameters = firstParameters(deployment, release, Date.now());
  await runCeremony({ kind: 'deployment', folder: at('ceremonies/1-deployment'), parameters, prompter });
  for (const [name, ...log] of [['witness', '--log'], ['third']] as const) {
    const made = await witness(name, 'init', '--url', `https://${name}.example`, '--softhsm', ...log);
    expect(made.code, made.err).toBe(0);
  }
}, LONG.timeout);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('a fleet with a majority in one region or at one operator is reported before the first ceremony', async () => {
  const sites = file.sites.map((site: object) => ({ ...site, region: 'Paris' }));
  await expect(load({ sites })).rejects.toThrow(
    /level: a logged fleet may not have a majority .* in one region.*Paris/,
  );
  const pinned = await load({ sites, level: 'pinned' });
  expect(warningsOf(kindOf('deployment'), firstParameters(pinned.deployment, pinned.release, 0))).toEqual([
    expect.stringContaining('no log admits it'),
  ]);
  const plan = exampleParameters('first-fleet') as { nodes: object[] };
  const nodes = plan.nodes.map((node, i) => ({ ...node, region: `region ${i}`, operator: 'Acme' }));
  expect(warningsOf(kindOf('first-fleet'), { ...plan, nodes })).toEqual([
    expect.stringContaining('"spread": "regions"'),
  ]);
});

test('on SoftHSM the observer confirms nothing about deliveries, seals or a real HSM', async () => {
  const { deployment, release } = await load();
  const script = renderHtml(buildScript(kindOf('deployment').plan(firstParameters(deployment, release, 0))));
  expect(script).toContain('SoftHSM for node-1-spare-1, which is no HSM');
  expect(script).not.toMatch(/deliver|seals are|real HSM|nobody was alone/);
});

test.each([
  [{ level: 'pinned' }, /set "level: logged"/],
  [{ logged: { ...logged, witness: 'third/offer.json' } }, /is the offer of a cosigner/],
  [{ logged: { ...logged, cosigners: ['witness/offer.json'] } }, /two offers are from witness.example/],
  [{ logged: { ...logged, witness: 'witness/witness.json' } }, /witness.json is not the offer/],
])('the root ceremony does not begin with the invalid settings %j', async (changes, message) => {
  await expect(signRoot(changes)).rejects.toThrow(message);
  expect(readdirSync(at('ceremonies'))).toEqual(['1-deployment']);
});

test(
  'the witness refuses a root with a wrong witness key, and the operator can sign a corrected one',
  LONG,
  async () => {
    const offer = JSON.parse(read('witness/offer.json'));
    writeFileSync(at('wrong.json'), JSON.stringify({ ...offer, log: { ...offer.log, rootKey: aKey } }));
    expect(await signRoot({ logged: { ...logged, witness: 'wrong.json' } })).toBe('operator-keys');
    expect((await joined('witness')).err).toContain("the witness's side of this root is not exactly");
    expect([await signRoot(), await signRoot()]).toEqual(['next-root', undefined]);
    expect(read('clients/profile.json')).toContain('entryFile');
    expect(statSync(at('operator/credentials/holdfast-operator')).mode & 0o77).toBe(0);
    expect(statSync(at('ceremonies/1-deployment/manifest.note')).mode & 0o777).toBe(0o644);
    expect(read('sheets/dora.txt')).toContain('It opens: entries-1, operator-1');
  },
);

test(
  'the witness signs only a root that the operator has signed, and only one of each version',
  LONG,
  async () => {
    writeFileSync(at('changed.json'), read('request.json').replace(/(expires\\":\\")2/, '$13'));
    expect((await joined('witness', 'changed.json')).err).toContain('a signature of a root does not verify');
    expect(readConfig(at('witness/witness.json')).log?.operator.clients).toEqual([]);
    writeFileSync(at('mailed.json'), `\ufeff${read('request.json').replaceAll('\n', '\r\n')}`);
    for (const name of ['witness', 'third'])
      expect(await joined(name, 'mailed.json')).toMatchObject({ code: 0 });
    const [root] = readRoots(at('witness/roots'), 'roots');
    expect(root.spread).toBe('regions-and-operators');
    expect(readConfig(at('third/witness.json')).witnessed).toEqual([{ vkey: root.log.text }]);
    expect(readConfig(at('witness/witness.json')).log?.witnesses).toEqual([
      { vkey: root.cosigners?.[0]?.text, url: 'https://third.example' },
    ]);
    expect((await joined('witness', 'changed.json')).err).toContain('this witness signs only root 2');
  },
);

test('operator.json lists the spare and each attestation', async () => {
  const [fleet] = (await load()).ceremonies.entry.fleets;
  mkdirSync(at('attestations/maker'), { recursive: true });
  writeFileSync(at('attestations/maker/node 2.der'), spkiOf(fleet!.nodes[1]!.sealingKey));
  await expect(signRoot()).rejects.toThrow(/logged.attestationsUrl/);
  await signRoot({ logged: { ...logged, attestationsUrl: 'https://www.example/keys/' } });
  expect(readOperatorConfig(at('operator/operator.json')).fleets.flatMap(plannedOf)).toMatchObject([
    {
      nodes: [
        {},
        { attestation: { format: 'maker', url: 'https://www.example/keys/maker/node%202.der' } },
        {},
      ],
      successions: [{ node: fleet?.nodes[0]?.id }],
    },
  ]);
});

test('a change of custody for the role "publishing" also renews the refresh timer\'s PIN', LONG, async () => {
  rmSync(at('attestations'), { recursive: true });
  const [context, before] = [await load(), read('operator/credentials/holdfast-operator')];
  const parameters = custodyParameters(context, 'publishing', {
    machine: await machineRecipient(context.deployment),
  });
  const ceremony = at(`ceremonies/${context.ceremonies.nextNumber}-change-custody`);
  const shares = [at('ceremonies')];
  await runCeremony({ kind: 'change-custody', folder: ceremony, parameters, prompter, shares });
  await signRoot();
  expect(read('operator/credentials/holdfast-operator')).not.toBe(before);
  expect(readOperatorConfig(at('operator/operator.json')).release).toMatchObject([
    { pin: { custodians: { ceremony: 'vault.example 4' } } },
  ]);
});

test("the publisher's folder has only the tokens and shares for publishing", async () => {
  cpSync(at('witness/roots'), at('roots'), { recursive: true });
  await signRoot();
  const labels = globSync('publisher/**/token.object', { cwd: folder }).map(
    (path) => /(node|root|code|entries|operator)-[\w-]+/.exec(read(path))?.[0],
  );
  expect(labels.sort()).toEqual(['entries-1', 'operator-1']);
  expect(readdirSync(at('publisher/etc/shares'))).toEqual([expect.stringContaining('entries-1')]);
});

test("the publisher's installer refuses a folder that lacks its tokens", async () => {
  const install = () => {
    // Stub the program's installer, so that the test changes nothing on this machine.
    const stub =
      'home=$PWD/none only_checks=\nprepare_release() { :; }\nrefuse() { echo "$*" >&2; exit 1; }\nis_older() { false; }\nrequire_unedited() { :; }\ninstall_program() { echo installs; exit; }\n';
    writeFileSync(at('publisher/install-program.sh'), stub);
    return ran('sh', [at('publisher/install.sh')]);
  };
  expect((await install()).out).toContain('installs');
  rmSync(at('ceremonies/2-operator-keys/publishing/tokens'), { recursive: true });
  await signRoot();
  expect(await install()).toMatchObject({ code: 1, err: expect.stringContaining('tokens-first is missing') });
});
