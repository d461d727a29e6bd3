/**
 * Tests a first ceremony that also signs the first root, and the checks before it. test/docs/tpm-short-path.test.ts
 * covers the later steps.
 * @needs appliance
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Plan } from '../../../../src/operator/ceremony/plan.ts';
import { kindOf } from '../../../../src/operator/ceremony/plans/kinds.ts';
import { requireTokens } from '../../../../src/operator/ceremony/run/preflight.ts';
import { load, perform } from '../../../../src/operator/cli/deploy/steps.ts';
import { pemOf } from '../../../../src/operator/cli/image-options.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { spareParameters } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { merged } from '../../../../src/operator/deployment/hosts/configs.ts';
import { firstRootOf, rootCeremony } from '../../../../src/operator/deployment/logged/root-ceremony.ts';
import { proposedRoots } from '../../../../src/operator/deployment/logged/roots.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';
import { SoftwareHost, smallImage, vendorCertificatesIn } from '../../../appliance/software-host.ts';
import { MAIN, ran } from '../../../cli/holdfast.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const LONG = { timeout: 900_000 };
const folder = mkdtempSync(join(tmpdir(), 'holdfast-first-root-'));
const at = (path: string) => join(folder, path);
const prompter = new ScriptedPrompter();
const image = smallImage(at('image-1'), 1);
const hosts = (await freePorts(4)).map((port, i) => new SoftwareHost(at(`machine-${i}`), port));
const file = merged(
  example((name) => prompter.keyOf(name)),
  {
    level: 'logged',
    logged: { witness: 'witness/offer.json', cosigners: ['third/offer.json'] },
    runtime: 'appliance',
    network: 'the hosts',
    release: 'image-1',
    appliance: { vendors: 'makers.pem' },
    sites: hosts.slice(0, 3).map(({ url }) => ({ custody: 'tpm', agent: url, spare: null })),
  },
);
const withSpare = { spare: { module: 'softhsm', agent: hosts[3]!.url } };

const loadWith = (changes: object = {}) => load({ file: save(folder, merged(file, changes) as object) });

async function parametersWith(changes: object = {}) {
  const context = await loadWith(changes);
  return firstParameters(
    context.deployment,
    context.release,
    Date.now(),
    await firstRootOf(context, Date.now()),
  );
}

async function offer(name: string, ...more: string[]): Promise<string> {
  const init = ['witness', 'init', '--url', `https://${name}.example`, '--softhsm', '--self-signed', ...more];
  const made = await ran('env', [
    '-u',
    'SOFTHSM2_CONF',
    process.execPath,
    MAIN,
    ...init,
    '--config',
    at(`${name}/witness.json`),
  ]);
  expect(made.code, made.err).toBe(0);
  return readFileSync(at(`${name}/offer.json`), 'utf8');
}

beforeAll(async () => {
  for (const host of hosts) {
    await host.manufacture(at('maker'));
    host.operatorKey = pemOf(prompter.keyOf('Ada'));
    await host.boot(image);
  }
  writeFileSync(at('makers.pem'), vendorCertificatesIn(at('maker')));
  await offer('witness', '--log');
  expect(await offer('third')).toBe(await offer('third'));
}, LONG.timeout);
afterAll(async () => {
  for (const host of hosts) await host.powerOff();
  rmSync(folder, { recursive: true, force: true });
});

function expectAllChecksOf(single: Plan<never>, { steps }: Plan<never>): void {
  const asked = steps.flatMap(({ confirm = [] }) => confirm);
  for (const { id, confirm = [], readAloud, sign, postconditions } of single.steps) {
    for (const { by, statement, shows } of confirm) {
      const same = asked.filter((one) => one.by === by && one.statement.includes(statement));
      expect(
        same.some((one) => one.shows || !shows),
        statement,
      ).toBe(true);
    }
    const step = steps.find((one) => one.id === id)!;
    expect(JSON.stringify([step.readAloud, step.sign, step.postconditions])).toBe(
      JSON.stringify([readAloud, sign, postconditions]),
    );
  }
}

test('the combined ceremony has every check of the separate fleet and root ceremonies', LONG, async () => {
  const site = fc.record(
    {
      custody: fc.constantFrom('tpm', 'cards'),
      spare: fc.constant(withSpare.spare),
      uncloneable: fc.constant('sealed'),
    },
    { requiredKeys: [] },
  );
  const changes = fc.record({
    sites: fc.tuple(site, site, site),
    appliance: fc.record({ firmwarePrograms: fc.subarray(['a'.repeat(64), 'b'.repeat(64)]) }),
  });
  const invariant = fc.property(changes, async (changed) => {
    const { root, ...fleet } = await parametersWith(changed);
    const { ceremony, network, people, custody } = fleet;
    const joint = kindOf('deployment').plan({ ...fleet, root });
    expectAllChecksOf(kindOf('deployment').plan({ ...fleet, checklists: undefined }), joint);
    expectAllChecksOf(kindOf('operator-keys').plan({ ceremony, network, people, custody, ...root }), joint);
  });
  await fc.assert(invariant, { numRuns: 10 });
});

test.for([
  ['the same host as node-1', { sites: [{}, { agent: hosts[0]!.url }] }],
  ["another operator's key", { people: { operator: { key: prompter.keyOf('Zoe') } } }],
  [
    'the TPM has measured the image',
    { release: smallImage(at('other'), 1, '!').folder, sites: Array(3).fill({ custody: 'cards' }) },
  ],
] as const)(
  "a faulty host set-up is refused before the ceremony's first prompt: %s",
  LONG,
  async ([words, changes]) => {
    await expect(
      perform(await loadWith(changes), 'deployment', await parametersWith(changes), { prompter }),
    ).rejects.toThrow(words);
    expect(prompter.asked).toEqual([]);
  },
);

test(
  'declining the checklist touches no token, and the resumed ceremony signs the same root as "deploy root"',
  LONG,
  async () => {
    const hold = async () => perform(await loadWith(), 'deployment', await parametersWith(), { prompter });
    prompter.refuse = /which is no HSM/;
    await expect(hold()).rejects.toThrow('checklist/tokens: Bea (observer) did not confirm');
    expect(hosts.filter(({ agent }) => agent.status.custody)).toEqual([]);
    prompter.excused = {
      by: { role: 'observer', name: 'Bea' },
      text: 'the observer has read what that means',
    };
    await hold();

    const context = await loadWith();
    expect(proposedRoots(context.ceremonies)[0]?.custody).toEqual([context.ceremonies.fleetId]);
    expect(await rootCeremony(context, false, Date.now())).toBeUndefined();
    const transcript = readFileSync(at('ceremonies/1-deployment/transcript.jsonl'), 'utf8');
    expect(transcript).toContain('"by":"custodian","statement":"that host will keep the PIN of node-3');
  },
);

test('a spare that runs another image than its site is refused before its token is made', LONG, async () => {
  await hosts[3]!.boot(smallImage(at('image-2'), 2));
  const wanted = spareParameters(await loadWith({ release: 'image-2', sites: [withSpare] }), 'node-1');
  await expect(requireTokens(kindOf('prepare-spare'), wanted, folder)).rejects.toThrow(
    'must run the same image',
  );
});
