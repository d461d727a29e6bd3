/**
 * Tests a `BackupAccount` that downloads its fleet keys: they go stale, and a newer bundle names a new fleet.
 */
import './world.ts';
import { expect, test, vi } from 'vitest';
import { type BackupAccount, memoryTexts } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { nodeStatement } from '../../../src/protocol/trust/signed-entry.ts';
import { World as Log, NOW_MS } from '../../protocol/trust/world.ts';
import { USER } from './phone.ts';
import { DAY_MS } from './world.ts';

/** Publishes the entries of a `MemoryFleet` in a log, and has its nodes serve the bundle. */
class LoggedFleet {
  readonly memory: MemoryFleet;
  requests = 0;
  readonly #log = new Log();
  readonly #root = this.#log.makeRoot({ namespace: 'test' }, [
    ...this.#log.operatorRoots,
    ...this.#log.witnessRoots,
  ]);
  #bundle = { line: '', digest: '' };
  #urls: string[] = [];

  constructor() {
    vi.setSystemTime(NOW_MS);
    this.memory = new MemoryFleet();
    vi.useRealTimers();
  }

  async publish(): Promise<void> {
    const member = vi.spyOn(MemoryNode.prototype, 'member', 'get');
    this.memory.advance(0);
    const nodes = [...member.mock.contexts] as MemoryNode[];
    member.mockRestore();
    const { fleets } = JSON.parse((this.memory.optionsFor(USER).profile as { entry: string }).entry);
    for (const fleet of fleets)
      for (const node of fleet.nodes) Object.assign(node, { region: node.name, operator: node.name });
    this.#urls = fleets[0].nodes.map(({ url }: { url: string }) => url);
    await this.#log.publish(
      { namespace: 'test', fleets },
      {
        nodes: (node, fleet, entry) => {
          const signer = nodes.find(({ id }) => id === node.id) as MemoryNode;
          return signer['useToken']({
            kind: 'sign',
            bytes: nodeStatement(entry, fleet, node),
          } as never) as Uint8Array;
        },
      },
    );
    await this.cosign();
  }

  async cosign(): Promise<void> {
    this.#bundle = await this.#log.bundle({ cosignedAtMs: this.memory.nowMs - 1000 });
  }

  /**
   * Creates a device.
   * @returns a function that starts the app on it
   */
  device(): () => BackupAccount {
    const { fetch: send } = this.memory.optionsFor(USER);
    const options = {
      profile: { tenant: 'test', root: this.#root, urls: this.#urls, allowSimulated: true },
      storage: memoryTexts(),
      keyStore: memoryTexts(),
      fetch: async (url: string, init: RequestInit) => {
        this.requests += 1;
        if (url.endsWith('/bundle')) return new Response(this.#bundle.line);
        const response = (await send(url, init)) as Response;
        const isKnown = new Headers(init.headers).get('holdfast-bundle') === this.#bundle.digest;
        return isKnown || !response.ok
          ? response
          : Response.json({ ...(await response.json()), bundle: this.#bundle.line });
      },
    };
    return () => this.memory.openBackupAccount(USER, options);
  }
}

async function turnedOn() {
  const fleet = new LoggedFleet();
  await fleet.publish();
  const startPhone = fleet.device();
  expect((await startPhone().turnOn({ passcode: '83120465' })).kind).toBe('done');
  return { fleet, startPhone, key: await startPhone().exportKey() };
}

test('refresh does not download the fleet keys, but an action does', async () => {
  const { fleet, startPhone } = await turnedOn();
  const phone = startPhone();
  fleet.requests = 0;
  await phone.refresh();
  await phone.refresh();
  expect(fleet.requests).toBe(3 + 1);
  fleet.requests = 0;
  await phone.cancelPendingChanges();
  expect(fleet.requests).toBe(3 + 2 + 2);
});

test('a key recovered under stale fleet keys can restore, but backs up only once they are fresh', async () => {
  const { fleet, startPhone, key } = await turnedOn();
  fleet.memory.advance(20 * DAY_MS);
  const tablet = fleet.device()();
  expect((await tablet.unlock({ passcode: '83120465' })).kind).toBe('done');
  expect(await tablet.keysForRestore()).toEqual([key]);
  expect((await tablet.prepareBackup()).key).toBeUndefined();
  expect(tablet.state.alerts.map(({ kind }) => kind)).toContain('outdated-fleet-keys');
  expect((await startPhone().prepareBackup()).key).toBe(key);
  await fleet.cosign();
  expect((await tablet.prepareBackup()).key).toBe(key);
});

test('refresh learns of a new fleet, and detects a rotation there', async () => {
  const { fleet, startPhone } = await turnedOn();
  fleet.memory.replace();
  await fleet.publish();
  const tablet = fleet.device()();
  await tablet.unlock({ passcode: '83120465' });
  expect((await tablet.reportLostDevice('55190273')).kind).toBe('done');
  const state = await startPhone().refresh();
  expect(state).toMatchObject({ screen: 'needs-unlock', alerts: [{ kind: 'key-replaced' }] });
  expect(state.problem).toBeUndefined();
});
