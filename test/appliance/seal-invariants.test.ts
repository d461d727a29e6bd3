/**
 * The invariants of docs/spec/seals.md, on the real agent. Each command of the TPM and each write fails in turn, in
 * each way.
 */
import './model/disk-faults.ts';
import './model/faults.ts';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { AnchorFile } from '../../src/appliance/seal/anchor-file.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { Chance } from '../simulation/random.ts';
import { FAULTS, flipped, withFault } from './model/disk-faults.ts';
import {
  FIRST,
  firmwareChange,
  folder,
  imageChange,
  ModelFleet,
  newHost,
  SECOND,
  SLOT,
  stage,
} from './model/fleet.ts';
import type { ModelHost } from './model/host.ts';

const EPOCH = 1n << 32n;

const anchorOf = async ({ agent }: ModelHost) => BigInt((await agent.anchor.start()).anchor);
const without = (files: Record<string, string>, name: RegExp) =>
  Object.fromEntries(Object.entries(files).filter(([one]) => !name.test(one)));

/** Each prepares the host, and returns the operation. */
const OPERATIONS: Record<string, (fleet: ModelFleet) => Promise<() => Promise<unknown>>> = {
  'a boot':
    async ({ host }) =>
    () =>
      host.boot(),
  'a boot that mends a copy':
    async ({ host }) =>
    () => {
      host.disk = without(host.disk, /sealed$/);
      return host.boot();
    },
  'a new anchor':
    async ({ host }) =>
    () =>
      host.agent.anchor.raise('6'),
  'an anchor above the ceiling':
    async ({ host }) =>
    () =>
      host.agent.anchor.raise(`${999n * EPOCH}`),
  'an unclean start':
    async ({ host }) =>
    () =>
      host.agent.anchor.allowUnclean(),
  'an upgrade': async (fleet) => {
    const { host, log } = fleet;
    await fleet.waited(imageChange(SECOND));
    return async () => {
      const proof = await log.proof(
        fleet.idOf(imageChange(SECOND)),
        (await host.agent.ask('nonce', 0)) as never,
      );
      await host.agent.ask('admitImage', { image: SECOND.measurement, proof });
      await stage(host, SECOND);
      await host.boot(SECOND);
    };
  },
  'the end of a firmware update': async (fleet) => {
    const { host } = fleet;
    await fleet.admitFirmware(2);
    return async () => {
      host.firmware = Buffer.alloc(64, 2);
      await host.boot();
      await host.agent.ask('settleFirmware', hash(host.firmware));
    };
  },
};

test.for(Object.entries(OPERATIONS))(
  'invariant 1: no fault in %s loses the token or its saved sequence number (anchor)',
  async ([, prepare]) => {
    const fleet = await ModelFleet.make();
    const { host } = fleet;
    await host.agent.anchor.raise('5');
    const operation = await prepare(fleet);
    const before = { disk: host.disk, image: host.image, firmware: host.firmware };
    const counters = { ...host.counters };
    for (const fault of FAULTS)
      for (let step = 0, hasStruck = true; hasStruck; step += 1) {
        Object.assign(host, before, { disks: [] });
        Object.assign(host.counters, counters);
        await host.boot();
        const outcome = await withFault(host, fault, step, operation);
        expect(outcome.hasStruck || outcome.isDone).toBe(true);
        hasStruck = outcome.hasStruck;
        await host.boot();
        expect([5n, 6n, 999n * EPOCH], `${fault} at step ${step}`).toContain(await anchorOf(host));
      }
  },
);

test('invariant 1: a boot repairs any one file that is corrupted, rolled back or missing', async () => {
  const host = await newHost();
  const older = host.disk;
  await host.agent.anchor.raise('5');
  const chance = new Chance(1);
  for (let round = 0; round < 100; round += 1) {
    const name = chance.pick(Object.keys(host.disk));
    const { [name]: text = '', ...others } = host.disk;
    const damaged = chance.pick([
      flipped(text, chance.pick([...Array(text.trimEnd().length).keys()])),
      older[name],
      '',
      undefined,
    ]);
    host.disk = damaged === undefined ? others : { ...others, [name]: damaged };
    await host.boot();
    expect(await anchorOf(host), `round ${round}`).toBe(5n);
  }
});

test('boots, saved sequence numbers and clean stops do not rewrite the sealed secrets', async () => {
  const host = await newHost();
  await host.agent.anchor.raise('5');
  const secrets = () => [without(host.disk, /^anchor/), host.counters.secrets];
  const before = secrets();
  for (let day = 1n; day < 30n; day += 1n) {
    await host.boot();
    expect((await host.agent.anchor.start()).stopped).toBe(day > 1n ? `${day - 1n}` : undefined);
    vi.advanceTimersByTime(DAY_MS);
    await host.agent.anchor.raise(`${day * EPOCH}`);
    await host.agent.anchor.stop(`${day}`);
  }
  expect(secrets()).toEqual(before);
});

test('invariants 2 and 3: no mix of old files rolls back a state that a host has reported, or resets a limit', async () => {
  for (let seed = 1; seed <= (process.env['HOLDFAST_LONG'] ? 400 : 12); seed += 1) {
    const [host, chance] = [await newHost(), new Chance(seed)];
    /** The cards that may be active, and the stop that may still count. */
    let cards = new Set(['cards']);
    let stops = new Set<string | undefined>();
    let [anchor, resets, now] = [0n, 0, 'cards'];
    const tried = ['cards'];
    for (let step = 1; step <= 60; step += 1) {
      const operation = chance.pick([
        async () => {
          const next = `cards ${step}`;
          tried.unshift(next);
          cards.add(next);
          await host.agent.call('approve', next, now);
          [cards, now] = [new Set([next]), next];
        },
        async () => {
          const next = anchor + chance.pick([1n, EPOCH, 300n * EPOCH]);
          await host.agent.anchor.raise(`${next}`);
          anchor = next;
        },
        () => stops.add(`${step}`) && host.agent.anchor.stop(`${step}`),
        () => host.agent.anchor.allowReset().then(() => resets++),
      ]);
      const anyFault = (work: () => Promise<unknown>) =>
        withFault(host, chance.pick(FAULTS), chance.pick([...Array(36).keys()]), work);
      await anyFault(operation);
      if (chance.happens(0.2)) continue;

      const newest = host.disk;
      const [one, other] = [1, 2].map(() =>
        chance.pick([newest, ...host.disks.slice(-chance.pick([3, 12]))]),
      );
      host.disk = { ...without(one!, /^anchor/), ...without(other!, /sealed/) };
      await host.boot();
      if (host.held === undefined) {
        host.disk = newest;
        await host.boot();
      }
      for (now of tried) if (await host.agent.call('describe', 0, now).catch(() => false)) break;
      const where = `sequence ${seed}, step ${step}`;
      expect([...cards], where).toContain(now);
      cards = new Set([now]);
      const started = await host.agent.anchor.start();
      expect([undefined, ...stops], where).toContain(started.stopped);
      stops = new Set();
      expect(BigInt(started.anchor), where).toBeGreaterThanOrEqual(anchor);
      anchor = BigInt(started.anchor);
      expect(resets, where).toBeLessThanOrEqual(1);
    }
  }
});

test('invariant 2: booting a forged state invalidates the real one', async () => {
  const host = await newHost();
  const real = host.disk;
  await host.tamper(FIRST, FIRST, (state) => ({ ...state, isStopped: true }));
  host.disk = real;
  await host.boot();
  expect(host.held).toBeUndefined();
});

test('invariant 3: a forged anchor (the saved sequence number) is replaced by a higher one, and at most 30 days of counted running time are lost', async () => {
  const host = await newHost();
  await host.agent.anchor.allowReset();
  for (let day = 0; day < 100; day += 1) {
    vi.advanceTimersByTime(DAY_MS);
    await host.agent.anchor.raise('5');
  }
  host.disk = { ...without(host.disk, /^anchor/), anchor: host.disk['anchor']!.replace('"5"', '"4"') };
  await host.boot();
  expect(await anchorOf(host)).toBeGreaterThan(EPOCH);
  expect(host.agent.status.allowances?.at(-1)).toMatchObject({
    what: 'counter resets',
    left: 0,
    days: 180 - 91,
  });
});

test('during an upgrade the saved sequence number (anchor) is read from the sealed secrets, which both images can write', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  await host.agent.anchor.raise('5');
  await host.agent.ask('admitImage', {
    image: SECOND.measurement,
    proof: await fleet.waited(imageChange(SECOND)),
  });
  await stage(host, SECOND);
  await host.tamper(FIRST, SECOND, (state) => ({ ...state, counters: { ...state?.counters, anchor: '7' } }));
  expect(await anchorOf(host)).toBe(7n);
});

test.for([true, false])(
  'invariant 4: a host that cannot unseal its state refuses requests and changes nothing (settings installed: %s)',
  async (serves) => {
    const fleet = await ModelFleet.make();
    const { host } = fleet;
    const install = () => host.agent.install(fleet.settings(fleet.sites[0]));
    if (serves) await install();
    const before = structuredClone([host.disk, host.counters]);
    const timeOut = () => {
      throw new Error('Timer expired');
    };
    for (const [cause, change] of Object.entries({
      'other-firmware': { firmware: Buffer.alloc(64, 2) },
      'other-image': { image: SECOND },
      'device-error': { onCommand: timeOut },
    })) {
      const { firmware, image, onCommand } = host;
      Object.assign(host, change);
      await host.boot();
      Object.assign(host, { firmware, image, onCommand });
      expect(host.agent.status).toMatchObject({ state: 'lost', problem: { cause } });
      for (const request of [() => host.call('take', { slot: SLOT }), install, () => stage(host, SECOND)])
        await expect(request()).rejects.toThrow('cannot open now');
    }
    expect([host.disk, host.counters]).toEqual(before);
  },
);

/** Runs `work`, interrupts it after this many seals and steps, and returns the disk that it leaves. */
async function interrupt(host: ModelHost, failAt: number, work: () => Promise<unknown>) {
  host.interruptAfter = failAt;
  await work().catch(() => undefined);
  host.interruptAfter = Number.POSITIVE_INFINITY;
  return host.disk;
}

test.for(['secrets', 'anchor'])(
  'invariant 2: the files of an interrupted change no longer unseal after the next write of the %s',
  async (part) => {
    for (let failAt = 0; failAt < 6; failAt += 1) {
      const host = await newHost();
      const left = await interrupt(host, failAt, () => host.call('approve', 'abandoned'));
      await (part === 'secrets' ? host.call('approve', 'final') : host.agent.anchor.raise('0'));
      host.disk = left;
      await host.boot();
      expect(host.held, `interrupted at ${failAt}`).toBeUndefined();
    }
  },
);

test('invariant 2: a `committed` file from another host does not keep the real state valid after a forged one has booted', async () => {
  const [host, other] = [await newHost(), await newHost()];
  const real = host.disk;
  let forged = {};
  // So that its mark is for the limit of the forged seal.
  other.counters.secrets = host.counters.secrets - 1n;
  await other.tamper(FIRST, FIRST, (state) => {
    forged = { ...state, origin: undefined };
    return forged;
  });
  host.disk = { committed: other.disk['committed']! };
  await host.tamper(SECOND, FIRST, () => forged);
  host.disk = real;
  await host.boot();
  expect(host.held).toBeUndefined();
});

test('invariant 2: a clean stop in a withheld anchor file no longer counts once a counter reset is recorded', async () => {
  for (let failAt = 0, resets = 0; resets === 0; failAt += 1) {
    const host = await newHost();
    await host.agent.anchor.raise('5');
    const hidden = await interrupt(host, 0, () => host.agent.anchor.stop('5'));
    host.disk = without(hidden, /^anchor/);
    await host.boot();
    const left = await interrupt(host, failAt, () => host.agent.anchor.allowReset());
    host.disk = { ...hidden, ...without(left, /^anchor/) };
    await host.boot();
    resets = host.held!.gate!.resets;
    if (resets > 0) expect((await host.agent.anchor.start()).stopped).toBeUndefined();
  }
});

test.for([0, 1])(
  "the TPM's counter is not advanced if copy %i of the sealed state cannot be read back",
  async (copy) => {
    const host = await newHost();
    const before = { ...host.counters };
    const { isDone } = await withFault(host, 'lost write', copy, () => host.call('approve', 'next'));
    expect([isDone, host.counters]).toEqual([false, before]);
  },
);

test('an unreadable anchor file throws, and is not mistaken for a missing one', async () => {
  const at = mkdtempSync(join(folder, 'anchor-'));
  const file = new AnchorFile({ readCounter: async () => 0n } as never, at);
  expect(await file.read('key')).toBeUndefined();
  mkdirSync(join(at, 'anchor'));
  await expect(file.read('key')).rejects.toThrow('EISDIR');
});

test('invariant 4: a spare that cannot open its unlabelled sealed file from release 0.4 refuses to take a new token', async () => {
  const host = await newHost();
  const name = `${FIRST.measurement}.sealed`;
  host.disk = { [name]: host.disk[name]!.split(' ').slice(0, 5).join(' ') };
  host.firmware = Buffer.alloc(64, 2);
  await host.boot();
  await expect(host.call('take', { slot: SLOT })).rejects.toThrow('cannot open now');
});

test('the state stays sealed for the old firmware too, unless the token works under the new firmware', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  await fleet.admitFirmware(2);
  host.firmware = Buffer.alloc(64, 2);
  await host.boot();
  host.keys.clear();
  await expect(host.agent.ask('settleFirmware', hash(host.firmware))).rejects.toThrow('no identity key');
  expect(host.held?.gate?.firmwares).toHaveLength(2);
});

test('invariant 1: a firmware whose PCRs the host cannot predict is refused before anything is written', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  const change = firmwareChange(host, 2);
  const firmware = { ...change.firmware, boot: [] };
  const proof = await fleet.waited({ ...change, firmware });
  await expect(host.agent.ask('admitFirmware', { firmware, proof })).rejects.toThrow(
    'does not explain PCR 4',
  );
  await host.boot();
  expect(host.held?.gate).toMatchObject({ firmwares: undefined });
});

test('invariant 2: a cancelled firmware update cannot unseal anything, at whichever step its admission was interrupted', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  for (let failAt = 6; failAt <= 14; failAt += 1) {
    host.interruptAfter = failAt;
    await fleet.admitFirmware(2).catch(() => undefined);
    host.interruptAfter = Number.POSITIVE_INFINITY;
    const { disk: during, firmware } = host;
    await host.agent.ask('settleFirmware', hash(firmware));
    const after = host.disk;
    await Object.assign(host, { disk: during, firmware: Buffer.alloc(64, 2) }).boot();
    expect(host.held, `interrupted at ${failAt}`).toBeUndefined();
    await Object.assign(host, { disk: after, firmware }).boot();
  }
});

test('invariant 1: the state still unseals if settleFirmware fails at any step, and its retry is interrupted', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  await fleet.admitFirmware(2);
  await Object.assign(host, { firmware: Buffer.alloc(64, 2) }).boot();
  const [before, counters] = [host.disk, { ...host.counters }];
  const settle = () => host.agent.ask('settleFirmware', hash(host.firmware));
  for (let step = 0, hasStruck = true; hasStruck; step += 1)
    for (const interruptAfter of [2, 4, 5, 7]) {
      Object.assign(host.counters, counters);
      await Object.assign(host, { disk: before }).boot();
      ({ hasStruck } = await withFault(host, 'error', step, settle));
      host.interruptAfter = interruptAfter;
      await settle().catch(() => undefined);
      await Object.assign(host, { interruptAfter: Number.POSITIVE_INFINITY }).boot();
      expect(host.held, `step ${step}, cut ${interruptAfter}`).toBeDefined();
    }
});
