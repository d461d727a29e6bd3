/** Tests which changes the witness admits for a fleet in TPM custody, and what `verify` reports about such a fleet. */
import './model/faults.ts';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/exports/base.ts';
import { type FleetEntry, parseEntry } from '../../src/protocol/fleet/entry.ts';
import { isAbsent, replacementsOf } from '../../src/protocol/fleet/tokens.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { changeId, changeIdsIn } from '../../src/protocol/trust/changes.ts';
import { openRoot } from '../../src/protocol/trust/root-chain.ts';
import { auditImage } from '../../src/transparency/audit/attestation.ts';
import { auditBundle } from '../../src/transparency/audit/bundle.ts';
import { auditCustody } from '../../src/transparency/audit/custody.ts';
import { guessBound } from '../../src/transparency/audit/guess-bound.ts';
import { checkSuccessions } from '../../src/transparency/rules/entry-history.ts';
import { approve, withdraw } from '../../src/transparency/witness/admission/approvals.ts';
import { evaluatePolicy } from '../../src/transparency/witness/admission/policy.ts';
import { Files } from '../../src/transparency/witness/files.ts';
import { goodFleet, World } from '../protocol/trust/world.ts';
import { bareEntry, beginSoftwareLog, openSoftwareLog } from '../transparency/witness/software-log.ts';
import {
  FIRST,
  folder,
  imageChange,
  ModelFleet,
  offerSpare,
  POLICY,
  SECOND,
  spareChange,
  stage,
} from './model/fleet.ts';
import { IMITATED, leafOf } from './model/log.ts';

const NEXT = imageChange(SECOND);
const OWN = { ...POLICY, cosigners: IMITATED.cosigners.map(({ vkey }) => vkey.text) };
const LATER = { kind: 'policy', policy: { ...POLICY, version: 2 } } as const;
const edited = ({ line }: FleetEntry, from: string | RegExp, to: string) =>
  parseEntry(line.replace(from, to));

describe('the witness that keeps the public log', () => {
  test('admits only changes that come with their evidence and follow from the previous entry', async () => {
    const fleet = await ModelFleet.make();
    const verdict = (entry: FleetEntry, admitted = fleet.log.entries) => {
      const context = {
        nowMs: 0,
        verify: verifyP256,
        measurements: undefined,
        attestationRoots: new Map(),
        fetched: undefined,
      };
      const { items } = evaluatePolicy(leafOf(entry), {
        ...context,
        admitted,
        root: openRoot(fleet.log.root),
        approved: new Set(changeIdsIn(entry)),
      });
      const { result, words } = items.find(({ item }) => item === 'changes')!;
      return result === 'passed' ? result : words;
    };
    const spare = await fleet.newSpare();
    expect(verdict(fleet.entry([NEXT, LATER, spareChange(fleet.host, spare)]))).toBe('passed');
    expect(verdict(fleet.entry([NEXT], { measurements: [] }))).toContain('not among the measurements');
    for (const file of ['image.json', 'packages.lock', 'release.tar'])
      expect(verdict(edited(fleet.entry([NEXT]), file, 'other'))).toContain(`lacks its ${file}`);
    expect(verdict(edited(fleet.entry([NEXT]), '"active"', '"retired"'))).toContain('retired fleet');
    for (const host of fleet.sites[1].hosts)
      expect(verdict(fleet.entry([spareChange(host, spare)]))).toContain('not active, or has one');
    const { sealingKey, endorsement } = spareChange(fleet.host, fleet.sites[1].hosts[1]!);
    for (const taken of [{ sealingKey }, { endorsement }])
      expect(verdict(fleet.entry([{ ...spareChange(fleet.host, spare), ...taken }]))).toContain(
        "another site's",
      );
    const twice = [fleet.host, fleet.sites[1].hosts[0]!].map((host) => spareChange(host, spare));
    expect(verdict(fleet.entry(twice))).toContain("another site's");
    expect(verdict(fleet.entry([{ kind: 'policy', policy: OWN }]))).toContain('does not follow');

    const [without, later] = [undefined, LATER.policy].map((policy) => fleet.entry([], { policy })) as [
      FleetEntry,
      FleetEntry,
    ];
    for (const entry of [without, later]) expect(verdict(entry)).toContain('did not wait');
    expect(verdict(later, [fleet.entry([LATER])])).toBe('passed');
    for (const policy of [OWN, { ...POLICY, origin: 'another.example' }])
      expect(verdict(fleet.entry([], { policy }), [])).toContain('than the root');
    expect(verdict(fleet.entry([]), [without])).toContain('hides');
    expect(verdict(fleet.entry([], { policy: { ...POLICY, isAdopted: true } }), [without])).toBe('passed');
  });

  test('admits a change only after its approval, and no longer once it is dropped or withdrawn', async () => {
    const [world, at] = [new World(), mkdtempSync(join(folder, 'witness-'))];
    await beginSoftwareLog(at);
    const [log, files] = [await openSoftwareLog(world, at), new Files(at)];
    const [bare] = JSON.parse((await bareEntry(world)).entry.line).fleets;
    const policy = { ...POLICY, origin: world.log.vkey.name, cosigners: [world.cosigners[0]!.vkey.text] };
    const change = { kind: 'policy', policy: { ...policy, version: 2 } } as const;
    const id = changeId(bare.id, change);
    const admits = async (proposed?: object[]) => {
      const signed = await bareEntry(world, { fleets: [{ ...bare, policy, proposed }] });
      const isAdmitted = 'index' in (await log.submit(signed.text));
      if (isAdmitted) world.append(signed);
      return isAdmitted;
    };
    const passes = async () => [await admits([change]), await log.head(NO_ID, id).then(Boolean, () => false)];
    expect(await passes()).toEqual([false, false]);
    for (const end of [() => admits(), () => withdraw(files, id)]) {
      await approve(files, id);
      expect(await passes()).toEqual([true, true]);
      await approve(files, id);
      expect(await end()).toBe(true);
      expect(await passes()).toEqual([false, false]);
    }
  });
});

describe('a spare that takes over before its site has another spare', () => {
  test('becomes the site’s active token, which no later entry may undo or list as absent', async () => {
    const fleet = await ModelFleet.make();
    const [[, site], before] = [fleet.sites, fleet.entry([])];
    site.published = { ...site.published!, takenOver: {} };
    const after = fleet.entry([]);
    const [listed, node] = [after.fleets[0]!, after.fleets[0]!.nodes[1]!];
    expect([replacementsOf(listed, node), isAbsent(listed, node)]).toEqual([1, false]);
    expect(checkSuccessions(after, before)).toBeUndefined();
    expect(checkSuccessions(before, after)).toBeDefined();
    expect(
      checkSuccessions(edited(after, '"takenOver":{}', '"takenOver":{"absent":true}'), before),
    ).toBeDefined();
  });

  test('looks like an absent node to an older release, and raises the maximum number of guesses until the old host retires', async () => {
    const fleet = await ModelFleet.make();
    const [, site] = fleet.sites;
    const bound = () => guessBound(fleet.entry([]).fleets[0]!);
    expect(bound()).toEqual({ now: 30, ever: 30, monthly: 63 });
    for (const replaced of [1, 2]) {
      site.published = { ...site.published!, takenOver: {} };
      expect(bound().now).toBe(30 + 5 * replaced);
      site.published.destroyed = [{ incarnation: replaced - 1, signature: 'A'.repeat(86) }];
      expect(bound()).toMatchObject({ now: 25 + 5 * replaced, ever: 30 + 5 * replaced });
      const [older] = edited(fleet.entry([]), /takenOver/g, 'unknown').fleets;
      expect(isAbsent(older!, older!.nodes[1]!)).toBe(true);
      const [last, spare] = [site.hosts.at(-1)!, await fleet.newSpare()];
      await offerSpare(last, spare, await fleet.waited(spareChange(last, spare), last));
      await fleet.certify(site, spare);
    }
  });
});

describe('verify', () => {
  async function live(fleet: ModelFleet, entry = fleet.entry([])): Promise<string> {
    const fetchText = async (url: string) => fleet.host.quote(url.slice(-64));
    const [listed] = entry.fleets;
    const findings = await auditImage(listed!, listed!.nodes[0]!, {
      fetchText,
      random: systemRandom,
      verify: verifyP256,
    });
    return findings.map(({ name, result, message }) => `${name} is ${result}: ${message}`).join('\n');
  }

  test("compares a host's witness, policy and spare with the entry", async () => {
    const fleet = await ModelFleet.make();
    const { host } = fleet;
    expect(await live(fleet)).toContain('custody node-1 is good');
    expect(await live(fleet, edited(fleet.entry([]), /(?<="witness":")\w+/, NO_ID))).toMatch(
      /is bad: .*another sealed policy/,
    );
    expect(await live(fleet, fleet.entry([], { policy: OWN }))).toMatch(/is bad: .*policy/);
    const spare = await fleet.newSpare();
    const changes = [spareChange(host, spare), LATER];
    await offerSpare(host, spare, await fleet.waited(changes[0]!));
    expect(await live(fleet)).toMatch(/is bad: .*a spare that the entry does not name/);
    await host.agent.ask('changePolicy', { policy: LATER.policy, proof: await fleet.waited(LATER) });
    expect(await live(fleet, fleet.entry(changes))).toContain('custody node-1 is good');
    await host.agent.ask('admitImage', { image: SECOND.measurement, proof: await fleet.waited(NEXT) });
    await stage(host, SECOND);
    expect(await live(fleet, fleet.entry(changes))).toMatch(/is noted: An upgrade is unfinished/);
    await host.tamper(FIRST, FIRST, (state) => ({ ...state, awaitsFirstSpare: true }));
    expect(await live(fleet, fleet.entry(changes))).toMatch(/is bad: .*without a wait/);
  });

  test('reports a custody policy that is missing, was adopted later, or has other cosigners than the root', async () => {
    const fleet = await ModelFleet.make();
    const messages = (policy?: object) =>
      auditCustody(fleet.entry([], { policy }).fleets[0]!, openRoot(fleet.log.root))
        .map((one) => one.message)
        .join();
    expect(messages(POLICY)).toMatch(/at most 30 guesses.*at most 63 in 30 days/);
    expect(messages()).toMatch(/do not protect keys from the operator\.$/);
    expect(messages({ ...POLICY, isAdopted: true })).toContain('past is unproven');
    expect(messages(OWN)).toContain('cosigners that the root does not name');
  });

  test('reports a proposed system image that is in its waiting time, even in a retired fleet', async () => {
    const world = new World();
    await world.publish({
      fleets: [{ ...goodFleet(), state: 'retired', waiting: [SECOND.measurement] }, goodFleet(3, 21)],
    });
    const { findings } = auditBundle((await world.bundle()).line, world.options());
    expect(findings.find(({ name }) => name === 'waiting')?.evidence).toMatchObject({
      image: SECOND.measurement,
    });
  });

  test('reports the login settings, counts a change that was undone, and says when tenants are omitted', async () => {
    const fleet = await ModelFleet.make();
    const install = (config = {}) => fleet.host.agent.install(fleet.settings(fleet.sites[0], config));
    const tenant = (i: number) => ({
      ...{ name: `tenant ${i}\u202e`, guessDelaysMs: [], eventsUrl: 'https://hooks.example/secret' },
      accountServices: [{ issuer: `https://${'own.'.repeat(20)}${i}.example`, audience: 'vault' }],
    });
    await install();
    expect(await live(fleet)).toMatch(
      /login node-1 is good: .*https:\/\/login.example.*0, 0, 0, 60.*NO notices/,
    );
    await install({ tenants: Array.from({ length: 64 }, (_, i) => tenant(i)) });
    expect(await live(fleet)).toMatch(
      /NO delays.*notices to https:\/\/hooks.example;.*more tenants do not fit/,
    );
    expect(await live(fleet)).not.toMatch(/secret|\u202e/);
    await install();
    await fleet.host.boot();
    expect(await live(fleet)).toMatch(/login node-1 is noted: .*CHANGED: 2/);
  });
});
