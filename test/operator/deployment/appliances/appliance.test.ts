/**
 * Tests a deployment of appliances, from its ceremony to an upgrade, with the commands of
 * docs/operate/appliance.md. The agents and their TPMs are real, and the machines are simulated (software-host.ts).
 */
import { execFile, execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { callAgent, fetchQuote } from '../../../../src/appliance/operator-client/client.ts';
import { enrol } from '../../../../src/appliance/operator-client/enrol.ts';
import { confinedConfig, parseSettings } from '../../../../src/appliance/settings/settings.ts';
import { isEndorsed } from '../../../../src/appliance/tpm/endorsement.ts';
import { checkForCustodian, findHost } from '../../../../src/operator/appliance/host-folder.ts';
import { runCeremony } from '../../../../src/operator/ceremony/run/run.ts';
import { retire } from '../../../../src/operator/cli/deploy/retire.ts';
import * as steps from '../../../../src/operator/cli/deploy/steps.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../../../src/operator/deployment/ceremonies/history.ts';
import {
  enrolParameters,
  signParameters,
} from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { tlsKeyParameters } from '../../../../src/operator/deployment/certificates/tls-key.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { template } from '../../../../src/operator/deployment/file/template.ts';
import { saveSuccessor } from '../../../../src/operator/deployment/fleet-lineage/links.ts';
import { retirementParameters } from '../../../../src/operator/deployment/fleet-lineage/retirement.ts';
import { generate } from '../../../../src/operator/deployment/generate.ts';
import { readRelease } from '../../../../src/operator/deployment/release/release.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';
import { plannedOf } from '../../../../src/operator/publish/open-context.ts';
import * as v from '../../../../src/protocol/base/schema.ts';
import { Secret } from '../../../../src/protocol/base/secret.ts';
import { parseEntry } from '../../../../src/protocol/fleet/entry.ts';
import { verifyP256 } from '../../../../src/protocol/registration/unlock.ts';
import { auditImage } from '../../../../src/transparency/audit/attestation.ts';
import { fetchFromAgent } from '../../../../src/transparency/auditor/sources.ts';
import { SoftwareHost, smallImage, vendorCertificatesIn } from '../../../appliance/software-host.ts';
import { holdfast, MAIN } from '../../../cli/holdfast.ts';
import { printedBy } from '../../../cli/printed.ts';
import { LAST_RELEASE } from '../../../compat/releases.ts';
import { checkOut, isCommit } from '../../../e2e/earlier-releases.ts';
import { refused } from '../../../refusal.ts';
import { smallRelease } from '../../apply/small-releases.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-appliances-'));
const at = (path: string) => join(folder, path);
const prompter = new ScriptedPrompter();
const [first, second, changed] = [
  smallImage(at('image-1'), 1),
  smallImage(at('image-2'), 2),
  smallImage(at('changed'), 2, '!'),
];
const hosts = (await freePorts(4)).map((port, i) => new SoftwareHost(at(`machine-${i}`), port));
const [one, two, , stranger] = hosts as [SoftwareHost, SoftwareHost, SoftwareHost, SoftwareHost];
const { runtime, network } = parse(template({ sites: 3, runtime: 'appliance' }));
const file = {
  ...example((name) => prompter.keyOf(name)),
  runtime,
  network,
  release: 'image-1',
  appliance: { vendors: 'makers.pem' },
};
for (const [i, site] of file.sites.entries())
  Object.assign(site, { spare: undefined, agent: hosts[i]!.url, sealPin: i !== 1 });

async function load() {
  const deployment = readDeployment(save(folder, file));
  return {
    deployment,
    ceremonies: new CeremonyHistory(deployment),
    release: await readRelease(deployment),
    softHsms: new Map(),
  };
}
async function generated(): Promise<void> {
  const { deployment, ceremonies, release } = await load();
  generate(deployment, ceremonies, release);
}
const hold = (name: string, parameters: unknown) =>
  runCeremony({
    kind: name.slice(2),
    folder: at(`ceremonies/${name}`),
    parameters,
    prompter,
    shares: [at('ceremonies')],
  });

const operator = (verb: string, node: string, ...more: string[]) =>
  holdfast('appliance', verb, node, '--hosts', at('hosts'), '--key', at('operator.key'), ...more);

/** Runs `holdfast custodian give` with a custodian's card, and returns all that the CLI printed. */
const give = (node: string, custodian: string) =>
  new Promise<string>((resolve) => {
    const args = [MAIN, 'custodian', 'give', '--node', node, '--card-fd', '0'];
    const child = execFile(process.execPath, args, { cwd: folder }, (_, out, err) => resolve(err + out));
    child.stdin?.end(prompter.cardsOf.get(custodian));
  });
const custodianChecks = () => checkForCustodian(findHost(at('hosts'), 'node-1'));

/** Returns what `verify --live` reports for node-1, if the entry permits the image `published`. */
async function audit(published = first, fetchText = fetchFromAgent) {
  const { node, fleet } = findHost(at('hosts'), 'node-1').settings;
  const measurements = [{ digest: published.measurement, rebuild: '' }];
  const reached = (url: string) =>
    url.startsWith(one.url) ? fetchText(url) : Promise.reject(new Error('down'));
  const [found] = await auditImage({ ...fleet, measurements }, node, {
    fetchText: reached,
    random: randomBytes,
    verify: verifyP256,
  });
  return `${found?.result}: ${found?.message}`;
}

let pin: string | undefined;

beforeAll(async () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  writeFileSync(at('operator.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
  for (const host of hosts) {
    await host.manufacture(at(host === stranger ? 'other-maker' : 'maker'));
    host.operatorKey = publicKey.export({ type: 'spki', format: 'pem' }) as string;
    await host.boot(first);
  }
  writeFileSync(at('makers.pem'), vendorCertificatesIn(at('maker')));
  const { deployment, release } = await load();
  await hold('1-deployment', firstParameters(deployment, release, Date.now()));
  await generated();
  for (const node of ['node-1', 'node-2']) writeFileSync(at(`hosts/${node}/tls.pem`), 'a certificate');
});
afterAll(async () => {
  for (const host of hosts) await host.powerOff();
  rmSync(folder, { recursive: true, force: true });
});

describe('enrolling a host', () => {
  test('records the host in the transcript and in the fleet entry', async () => {
    const { entry } = (await load()).ceremonies;
    expect(entry.ignorable).toEqual(['fleets.nodes.host']);
    expect(entry.fleets[0]?.nodes.map(({ host }) => [host?.url, host?.simulated])).toEqual(
      hosts.slice(0, 3).map(({ url }) => [url, true]),
    );
    expect(readFileSync(at('ceremonies/1-deployment/transcript.jsonl'), 'utf8')).toContain(
      (await enrol(one.url)).certificate,
    );
  });

  test('produces an entry that clients of the last release accept', ({ skip }) => {
    const { commit } = LAST_RELEASE;
    skip(!isCommit(commit), 'this clone lacks that release');
    const program = `import { readFileSync } from 'node:fs';
      import { parseEntry } from ${JSON.stringify(join(checkOut(commit), 'src/client/index.ts'))};
      console.log(parseEntry(readFileSync('clients/fleet-entry.json', 'utf8')).ignored.join());`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: folder });
    expect(String(printed)).toBe('\n');
  });

  test('requires a complete certificate chain to a listed TPM vendor', async () => {
    const { certificate } = await enrol(stranger.url);
    expect(isEndorsed(certificate, vendorCertificatesIn(at('other-maker')))).toBe(true);
    expect(isEndorsed(certificate, vendorCertificatesIn(at('maker')))).toBe(false);
    expect(isEndorsed(certificate, readFileSync(at('other-maker/issuer.pem'), 'utf8'))).toBe(false);
  });

  test('takes the endorsement certificate from a file if the TPM has none', async () => {
    const known = await enrol(stranger.url);
    await stranger.boot(first);
    stranger.tpm.certificates = async () => ({ certificate: '' });
    await expect(enrol(stranger.url)).rejects.toThrow('no readable endorsement certificate');
    const pem = new X509Certificate(Buffer.from(known.certificate, 'base64url')).toString();
    expect(await enrol(stranger.url, pem)).toEqual(known);
  });

  test('fails if the TPM presents the certificate of another TPM', async () => {
    await stranger.boot(first);
    stranger.tpm.certificates = () => one.tpm.certificates();
    await expect(enrol(stranger.url)).rejects.toThrow(/tpm2 failed/);
  });
});

describe('an appliance', () => {
  test('accepts settings only from its operator', async () => {
    writeFileSync(
      at('thief.key'),
      generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }),
    );
    const thief = await holdfast(
      'appliance',
      'install',
      'node-1',
      '--hosts',
      at('hosts'),
      '--key',
      at('thief.key'),
    );
    expect(thief.err).toContain('not the key of the operator');
    await expect(callAgent({ url: one.url }, '/v1/logs', v.unknown())).rejects.toEqual(
      refused('not-allowed'),
    );
    expect((await operator('install', 'node-1')).out).toContain('node-1 waits for custodians');
    expect(await audit()).toMatch(/^unknown: .*has not opened/);
  });

  test("refuses a PIN share that comes without the custodians' ticket", async () => {
    const share = callAgent({ url: one.url }, '/v1/share', v.unknown(), { text: '' });
    await expect(share).rejects.toEqual(refused('not-allowed', 'ticket'));
  });

  test('gets its PIN from two custodians, and keeps it across a power cut', async () => {
    expect(await give(one.url, 'Fay north')).toContain('1 of 2 have come');
    expect(await give('node-1', 'Hal north')).toContain('has its PIN');
    pin = one.pin;
    expect(pin).toHaveLength(24);
    await one.node('open');
    expect(await audit()).toMatch(/^good: .*runs the published image.*software/);
    await one.boot(first);
    expect(one.pin).toBe(pin);
    expect((await operator('logs', 'node-1')).out).not.toContain(pin);
  });

  test('forgets its PIN at a restart if its site has switched sealing off', async () => {
    await operator('install', 'node-2');
    for (const name of ['Fay east', 'Gus east'])
      expect(await give('node-2', name)).toContain('will forget the PIN');
    await two.node('open', 'ready');
    expect(two.pin).toBeDefined();
    await two.boot(first);
    expect(two.pin).toBeUndefined();
  });

  test('installs a new certificate without a restart, and other settings without custodians', async () => {
    one.asked = [];
    writeFileSync(at('hosts/node-1/tls.pem'), 'renewed');
    await operator('install', 'node-1');
    expect(one.asked).not.toContain('start');
    file.node = { tokenSessions: 3 };
    await generated();
    await operator('install', 'node-1');
    expect([one.asked.at(-1), one.pin]).toEqual(['start', pin]);
  });

  test('answers many concurrent requests with fewer TPM quotes than requests', async () => {
    const asked = await Promise.all(Array.from({ length: 40 }, () => fetchQuote(one.url)));
    for (const { quote, nonce } of asked) expect(quote.statement).toContain(nonce);
    expect(new Set(asked.map(({ quote }) => quote.attest)).size).toBeLessThan(asked.length);
  });
});

describe("an appliance's settings", () => {
  const files = () => findHost(at('hosts'), 'node-1').settings.files;
  const withConfig = (change: (config: ReturnType<typeof JSON.parse>) => unknown) => {
    const config = JSON.parse(files()['node.json']!);
    change(config);
    return { ...files(), 'node.json': JSON.stringify(config) };
  };

  test('cannot choose the PKCS#11 module or the data folders', () => {
    const hostile = withConfig((config) => {
      Object.assign(config.token, { module: '/var/lib/evil.so', initString: 'evil', profile: 'evil' });
      Object.assign(config, {
        dataDir: '/evil',
        countersDir: '/evil',
        core: { socket: '/evil', dataDir: '/evil' },
      });
    });
    const config = confinedConfig(parseSettings(hostile), { serial: 1, module: '/good.so', environment: {} });
    expect(JSON.stringify(config)).not.toContain('evil');
  });

  test.each([
    ['127.0.0.1', '127.0.0.1'],
    [undefined, '127.0.0.1'],
    ['10.0.0.5', '::'],
  ])('with the metrics address %s make the host listen on %s', (host, expected) => {
    const settings = withConfig((config) => Object.assign(config.metrics, { host }));
    const config = confinedConfig(parseSettings(settings), {
      serial: 1,
      module: '/good.so',
      environment: {},
    });
    expect(config.metrics).toEqual({ host: expected, port: 9464 });
  });

  test.each(['/proc/self/mem', '../../var/lib/holdfast/pin', '..'])(
    'are refused if they name a file by a path such as %s',
    (passwordFile) => {
      const hostile = withConfig((config) =>
        Object.assign(config, { database: { host: 'h', name: 'n', user: 'u', passwordFile } }),
      );
      expect(() => parseSettings(hostile)).toThrow('without a folder');
    },
  );

  test.each([
    ['release key', () => ({ ...files(), 'release-keys': 'another' })],
    [
      'entry',
      () => ({
        ...files(),
        'fleet-entry.json': files()['fleet-entry.json']!.replace('east company', 'any company'),
      }),
    ],
    ['token', () => withConfig((config) => Object.assign(config.token, { serial: '1' }))],
    [
      'root',
      () => withConfig((config) => Object.assign(config, { transparency: { rootFile: 'release-keys' } })),
    ],
    [
      'choice about sealing',
      () => ({ ...files(), 'appliance.json': files()['appliance.json']!.replace('true', 'false') }),
    ],
  ])('get neither the sealed PIN nor a share if their %s was changed', async (_, hostile) => {
    writeFileSync(join(one.disk, 'settings'), JSON.stringify(hostile()));
    await one.boot(first);
    expect(one.pin).toBeUndefined();
    await expect(custodianChecks()).rejects.toEqual(refused('not-allowed', 'other settings'));
    writeFileSync(join(one.disk, 'settings'), JSON.stringify(files()));
  });
});

describe('a tampered host gets no PIN and no share, and verify reports it', () => {
  test.each([
    ['a changed kernel image', changed, undefined, 'another image'],
    ['another command line', first, 12, 'another image'],
    ['a boot driver', first, 2, 'other firmware'],
  ])('when it boots with %s', async (_, image, pcr, words) => {
    await one.boot(image, pcr);
    expect(one.pin).toBeUndefined();
    await expect(custodianChecks()).rejects.toEqual(refused('not-allowed', words));
    expect(await audit()).toMatch(new RegExp(`^bad: .*${words}`));
  });

  test('when its disk is moved to another machine', async () => {
    const twin = new SoftwareHost(stranger.folder, Number(new URL(one.url).port));
    for (const host of [one, stranger]) await host.powerOff();
    expect(await audit()).toMatch(/^unknown: .*only the node itself says so/);
    cpSync(one.disk, twin.disk, { recursive: true });
    await twin.boot(first);
    try {
      expect(twin.pin).toBeUndefined();
      await expect(custodianChecks()).rejects.toEqual(refused('not-signed', 'another TPM'));
      expect(await audit()).toMatch(/^bad: .*another TPM/);
    } finally {
      await twin.powerOff();
    }
  });

  test('when its quote is replayed, or relayed from another node', async () => {
    await one.boot(first);
    const old = JSON.stringify((await fetchQuote(one.url)).quote);
    expect(await audit(first, async () => old)).toMatch(/^bad: .*replay/);
    expect(await audit(first, (url) => fetchFromAgent(url.replace(one.url, two.url)))).toMatch(
      /^bad: .*relayed from the host of node-2/,
    );
  });

  test('when a man in the middle has relayed the genuine TPM quote', async () => {
    const { send } = await custodianChecks();
    await one.powerOff();
    const pem = await new Promise<string>((resolve) =>
      execFile(
        'openssl',
        ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=Holdfast appliance', '-keyout', '-'],
        (_, out) => resolve(out),
      ),
    );
    let heard = 0;
    const middle = createServer({ key: pem, cert: pem }, (_, response) => response.end(`${++heard}`));
    await new Promise<void>((resolve) => middle.listen(Number(new URL(one.url).port), '127.0.0.1', resolve));
    await expect(send(new Secret('share'))).rejects.toEqual(refused('unreachable', 'certificate'));
    await new Promise((resolve) => middle.close(resolve));
    expect(heard).toBe(0);
  });
});

describe('an upgrade', () => {
  const upgrade = async (image: string) => {
    const { out, err } = await operator('upgrade', 'node-1', '--image', at(image));
    return out + err;
  };

  test('is refused unless the image is newer and signed', async () => {
    await one.boot(first);
    await one.node('open', 'ready');
    expect(await upgrade('image-1')).toContain('not newer');
    cpSync(at('hosts/node-1/manifest.note'), at('first.note'));
    file.release = 'image-2';
    const context = await load();
    await hold('2-release-signing', signParameters(context, context.release));
    await generated();
    expect(await upgrade('changed')).toContain('the signature is for another image');
    expect(one.asked.join()).not.toContain('stage');
  });

  test('that never gets ready falls back to the old image, and the new image loses the PIN', async () => {
    expect(await upgrade('image-2')).toContain('restarts');
    expect(one.asked.slice(-2)).toEqual(['stage 2', 'restart']);
    await one.boot(second);
    expect(one.pin).toBe(pin);
    await one.node('open');
    cpSync(one.disk, at('trial'), { recursive: true });
    await one.boot(first);
    await one.node('open', 'ready');
    expect([one.pin, one.asked.includes('commit')]).toEqual([pin, false]);
    cpSync(one.disk, at('before'), { recursive: true });
    cpSync(at('trial'), one.disk, { recursive: true });
    await one.boot(second);
    expect(one.pin).toBeUndefined();
    cpSync(at('before'), one.disk, { recursive: true });
  });

  test('that gets ready locks the old image out, even with an earlier copy of the disk', async () => {
    await one.boot(first);
    await upgrade('image-2');
    cpSync(one.disk, at('before'), { recursive: true });
    await one.boot(second);
    await one.node('open', 'ready');
    expect([one.pin, one.asked.includes('commit')]).toEqual([pin, true]);
    expect(await audit(second)).toMatch(/^good/);
    cpSync(at('first.note'), at('hosts/node-1/manifest.note'));
    expect(await upgrade('image-1')).toContain('not newer');
    await generated();
    cpSync(at('before'), one.disk, { recursive: true });
    await one.boot(first);
    expect(one.pin).toBeUndefined();
    await expect(custodianChecks()).rejects.toEqual(refused('not-allowed', 'another image'));
    expect(await audit(second)).toMatch(/^bad: .*another image/);
  });
});

test('a host with new firmware is enrolled again, and the other nodes keep their sealed policy', async () => {
  const digestOfOther = () => findHost(at('hosts'), 'node-2').settings.sealedPolicyDigest;
  const before = digestOfOther();
  await one.boot(second, 0);
  await expect(custodianChecks()).rejects.toEqual(refused('not-allowed', 'other firmware'));
  const context = await load();
  await hold('3-enrol-host', enrolParameters(context, 'node-1', context.release));
  await generated();
  for (const name of ['Fay north', 'Gus north']) await give('node-1', name);
  expect([one.pin, digestOfOther()]).toEqual([pin, before]);
  const [transcript, enrolled] = ['1-deployment', '3-enrol-host'].map((name) =>
    at(`ceremonies/${name}/transcript.jsonl`),
  );
  const none = { measurements: [], evidence: [], attestations: [], successions: [] };
  const [published] = plannedOf({ ...none, transcript: transcript!, hosts: enrolled });
  expect(published?.nodes[0]?.host?.firmware).toBe((await enrol(one.url)).firmware);
});

test('a fleet of ordinary hosts succeeds the appliances, which get its entry, and are then retired', async () => {
  const sites = example().sites.map((site: object, i: number) => ({
    ...site,
    name: `new-${i}`,
    url: `https://new-${i}.example`,
    spare: undefined,
  }));
  // Other people, because a prompter keeps only the newest cards of each name.
  const others = new ScriptedPrompter();
  const successor = { ...example((name) => others.keyOf(name)), sites, succeeds: '../holdfast.yaml' };
  mkdirSync(at('new'));
  const newFile = save(at('new'), successor);
  cpSync((await smallRelease(folder, {}, '1.0.0')).file, at('new/release.tar'));
  const next = await steps.load({ file: newFile });
  await steps.hold(next, 'deployment', firstParameters(next.deployment, next.release, Date.now()), {
    prompter: others,
  });
  const fleet = (await steps.load({ file: newFile })).ceremonies.fleetId;
  saveSuccessor((await load()).deployment, { file: newFile, fleet, isKnown: true });
  await generated();
  const installed = await operator('install', 'node-1');
  expect(installed.code, installed.err).toBe(0);
  expect(one.pin).toBeUndefined();
  expect(await give('node-1', 'Fay north')).toContain('1 of 2 have come');
  expect(await give('node-1', 'Gus north')).toContain('has its PIN');
  expect(one.pin).toBe(pin);
  const statesIn = (path: string) =>
    parseEntry(readFileSync(at(`${path}/fleet-entry.json`), 'utf8')).fleets.map(({ state }) => state);
  expect(statesIn('hosts/node-1/etc')).toEqual(['retiring', 'active']);

  const context = await load();
  const count = { left: 0, stopped: '2027-01-01T00:00:00Z' };
  expect(() => tlsKeyParameters(context, 'node-1')).toThrow('no ceremony can make a key');
  expect(() => retirementParameters(context, ['node-2'], count)).toThrow('Add --lost node-2 node-1 node-3');
  await hold('4-retirement', retirementParameters(context, ['node-1', 'node-2', 'node-3'], count));
  expect(await printedBy(() => retire({ file: context.deployment.file }))).toContain('is retired');
  expect(statesIn('new/hosts/new-0/etc')).toEqual(['retired', 'active']);
});
