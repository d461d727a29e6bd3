/**
 * Tests a change of custody site by site, in one organisation. The long run of the production guide does it with
 * running nodes.
 */
import { createWriteStream, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { openShares } from '../../../../src/operator/ceremony/cards/share-files.ts';
import type { Person } from '../../../../src/operator/ceremony/participants.ts';
import { runCeremony } from '../../../../src/operator/ceremony/run/run.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../../../src/operator/deployment/ceremonies/history.ts';
import { custodyParameters } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { formerCustodians } from '../../../../src/operator/deployment/custodians/former-custodians.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { hostFiles } from '../../../../src/operator/deployment/hosts/host-folder.ts';
import type { Patch } from '../../../../src/operator/deployment/kubernetes/kustomize.ts';
import { type Release, readRelease } from '../../../../src/operator/deployment/release/release.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const NODES = ['node-1', 'node-2', 'node-3'];
const folder = mkdtempSync(join(tmpdir(), 'holdfast-custody-'));
const ceremoniesFolder = join(folder, 'ceremonies');

/** Plays custodians who keep all their old cards, and try them one at a time. */
class Keepers extends ScriptedPrompter {
  readonly #kept: string[] = [];

  override handOver(to: Person, files: readonly string[]) {
    this.#kept.push(...files.map((file) => readFileSync(file, 'utf8')));
    return super.handOver(to, files);
  }

  override async collectCards(
    _: unknown,
    __: unknown,
    ___: unknown,
    accept: (text: string) => Promise<void>,
  ) {
    // Ignore refusals, which are expected for an outdated card or one of another role.
    for (const card of this.#kept) await accept(card).catch(() => undefined);
  }
}
const prompter = new Keepers();
const file = { ...example((name) => prompter.keyOf(name)), organisation: 'Acme' };
for (const site of file.sites)
  Object.assign(site, { operator: undefined, custodians: undefined, spare: undefined });

let release: Release;

function load() {
  const deployment = readDeployment(save(folder, file));
  const softHsms = new Map(NODES.map((name) => [name, join(ceremoniesFolder, '1-deployment', name)]));
  return { deployment, ceremonies: new CeremonyHistory(deployment), release, softHsms };
}

function hold(kind: string, parameters: unknown): Promise<void> {
  const own = join(ceremoniesFolder, `${load().ceremonies.nextNumber}-${kind}`);
  return runCeremony({ kind, folder: own, parameters, prompter, shares: [ceremoniesFolder] });
}

/** Changes the custody of one site or of all, and returns Carl's newest card. */
async function change(site?: string): Promise<string> {
  await hold('change-custody', custodyParameters(load(), 'nodes', { site }));
  return prompter.cardsOf.get('Carl') ?? '';
}

async function openedBy(card: string): Promise<string[]> {
  const { ceremonies } = load();
  const opens = (token: string) =>
    openShares(card, [ceremonies.custodyOf(token)], [ceremoniesFolder]).then(
      () => [token],
      () => [],
    );
  return (await Promise.all(NODES.map(opens))).flat();
}

function behind(): string[] {
  const { deployment, ceremonies } = load();
  return formerCustodians(deployment, ceremonies).flatMap((line) => /--site (node-\d)/.exec(line)?.[1] ?? []);
}

beforeAll(async () => {
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(join(folder, 'release.tar')),
  );
  const { deployment } = load();
  release = await readRelease(deployment);
  await hold('deployment', firstParameters(deployment, release, Date.now()));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("sites that change custody later reuse the first site's cards, and changing a site again makes new ones", async () => {
  expect(() => custodyParameters(load(), 'release', { site: 'node-1' })).toThrow(/for the role nodes/);
  file.people.custodians = ['Carl', 'Dora', 'Fay'];
  const second = await change('node-2');
  expect([await openedBy(second), behind()]).toEqual([['node-2'], ['node-1', 'node-3']]);
  file.people.custodians.reverse();
  expect(await change('node-1')).toBe(second);
  expect([await openedBy(second), behind()]).toEqual([['node-1', 'node-2'], ['node-3']]);

  const third = await change('node-1');
  expect([await openedBy(third), behind()]).toEqual([['node-1'], ['node-2', 'node-3']]);
});

test("a Kubernetes folder knows the shares of the site's earlier ceremonies, and says which are current", async () => {
  const annotations = () => {
    const { deployment, ceremonies } = load();
    const inCluster = { ...deployment, runtime: 'kubernetes' } as const;
    const files = hostFiles(inCluster, ceremonies, deployment.sites[1]!, { ...release, note: '' });
    const patches: Patch[] = parse(String(files['kustomization.yaml'])).patches;
    return parse(patches.find(({ patch }) => patch.includes('known-shares'))!.patch).metadata.annotations;
  };
  const before = annotations();
  await change('node-2');
  const after = annotations();
  expect(after['holdfast/known-shares']).toContain(before['holdfast/shares']);
  expect(after['holdfast/known-shares']).toContain(after['holdfast/shares']);
  expect(before['holdfast/known-shares']).not.toContain(after['holdfast/shares']);
});

test('one ceremony changes the custody of all sites, even if each has different cards', async () => {
  expect([await openedBy(await change()), behind()]).toEqual([NODES, []]);
});
