/**
 * The standby of docs/operate/witness.md for an existing deployment with custodians, with its mistakes and without nodes. The partners
 * run their commands. tpm-standby.test.ts goes the whole way.
 */
import { createWriteStream, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, expect, test, vi } from 'vitest';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { runCeremony } from '../../src/operator/ceremony/run/run.ts';
import { firstParameters } from '../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../src/operator/deployment/ceremonies/history.ts';
import { readDeployment } from '../../src/operator/deployment/file/read.ts';
import { generate } from '../../src/operator/deployment/generate.ts';
import { writeOperatorSecrets } from '../../src/operator/deployment/logged/operator-secrets.ts';
import { rootCeremony } from '../../src/operator/deployment/logged/root-ceremony.ts';
import { signedRoots } from '../../src/operator/deployment/logged/roots.ts';
import { readRelease } from '../../src/operator/deployment/release/release.ts';
import { checkStandbyWitness } from '../../src/operator/doctor/standby-witness.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { FACTS, layOut } from '../node/release/small.ts';
import { ScriptedPrompter } from '../operator/ceremony/prompter.ts';
import { example, save } from '../operator/deployment/example.ts';
import { Machine, pathWithCommand } from './machines.ts';
import { Partner } from './partner.ts';

const [LONG, PATIENT] = [{ timeout: 900_000 }, { timeout: 120_000, interval: 2000 }];
const folder = mkdtempSync(join(tmpdir(), 'holdfast-standby-'));
const at = (path: string) => join(folder, path);
const operator = new Machine(at('home'), folder, pathWithCommand(folder));
const partner = (name: string) => new Partner(at(name), folder);
const [witness, third, standby] = [partner('witness'), partner('third'), partner('standby')];
const ports = await freePorts(5);
const prompter = new ScriptedPrompter();
const file = {
  ...example((name) => prompter.keyOf(name)),
  level: 'logged',
  logged: { witness: 'witness.json', cosigners: ['third.json'] },
};
const JOIN = 'holdfast witness join ../request.json --yes';

async function load() {
  const deployment = readDeployment(save(folder, file));
  return {
    deployment,
    ceremonies: new CeremonyHistory(deployment),
    release: await readRelease(deployment),
    softHsms: new Map(),
  };
}

/** As `holdfast deploy root` does. @returns whether that took a ceremony */
async function signRoot(logged: object = {}): Promise<boolean> {
  Object.assign(file.logged, logged);
  const context = await load();
  const wanted = await rootCeremony(context, false, Date.now());
  const ceremony = at(`ceremonies/${context.ceremonies.nextNumber}-${wanted?.kind}`);
  if (wanted) await runCeremony({ ...wanted, folder: ceremony, prompter, shares: [at('ceremonies')] });
  const { deployment, ceremonies, release } = await load();
  await writeOperatorSecrets(deployment, ceremonies);
  generate(deployment, ceremonies, release);
  return wanted !== undefined;
}

async function diagnosis(): Promise<string> {
  const { deployment, ceremonies } = await load();
  const lines: string[] = [];
  await checkStandbyWitness({ add: (...line) => void lines.push(line.join(' ')) }, deployment, ceremonies);
  return lines.join('\n');
}

afterAll(async () => {
  await Promise.all([witness.stop(), third.stop(), standby.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

test('a logged deployment adds a standby', LONG, async () => {
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(at('release.tar')),
  );
  for (const site of file.sites) site.spare = undefined;
  const { deployment, release } = await load();
  const parameters = firstParameters(deployment, release, Date.now());
  await runCeremony({ kind: 'deployment', folder: at('ceremonies/1-deployment'), parameters, prompter });
  await operator.type(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=trial -keyout ca-key.pem -out ca.pem',
  );
  await witness.offer('witness.json', ports[0]!, ports[1]);
  await third.offer('third.json', ports[2]!);
  await standby.offer('standby.json', ports[3]!, ports[4], witness);
  await signRoot();
  for (const one of [third, witness]) await one.join();
  await operator.type('holdfast deploy generate');

  await expect(signRoot({ standby: { offer: 'third.json' } })).rejects.toThrow('with --standby');
  await expect(signRoot({ standby: { offer: 'standby.json', threshold: 2 } })).rejects.toThrow('exceeds');
  await signRoot({ standby: { offer: 'standby.json', silenceSeconds: 8 } });
  expect(await witness.join()).toContain('Clients will trust it');
  await operator.type('holdfast deploy generate');
  expect(await diagnosis()).toMatch(/^warning.*does not watch/);
  await third.join();
  await expect.poll(diagnosis, PATIENT).toMatch(/^ok/);
  expect(await standby.type(JOIN)).toContain('its root token works');
  expect((await standby.try('holdfast witness start')).screen).toContain('runs only after');
});

test(
  "the standby takes over only after a cosigner attests the witness's silence, and each step can be repeated",
  LONG,
  async () => {
    await operator.type('cp request.json earlier.json');
    await expect(signRoot({ witness: 'standby.json' })).rejects.toThrow('remove "standby"');
    await expect(signRoot({ standby: undefined })).rejects.toThrow('cannot take over yet');
    await witness.stop();
    await vi.waitFor(() => signRoot(), PATIENT);
    expect((await standby.try(JOIN)).screen).toContain('too few cosigners have replaced');
    await third.type(JOIN);
    expect(await third.join()).toContain('REPLACES THE WITNESS');
    expect(await signRoot()).toBe(false);
    await standby.type(`${JOIN} && rm roots/[13].root.json`);
    await standby.join();
    await standby.type(JOIN);
    await operator.type('holdfast deploy generate');
    expect(await signRoot()).toBe(false);
    expect(signedRoots((await load()).deployment).at(-1)?.witness.name).toBe(`localhost:${ports[3]}/witness`);
    expect((await third.try(JOIN.replace('request', 'earlier'))).screen).toContain(
      'its standby has replaced',
    );
    await expect(signRoot({ standby: { offer: 'witness.json' } })).rejects.toThrow('needs new keys');
  },
);
