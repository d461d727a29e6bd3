/**
 * Tests the web client under failures: lost devices, used-up guesses, failing passkeys, dead nodes, and an
 * interrupted move.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { generateRecoveryCode, readRecoveryCode } from '#protocol/client';
import { KDF_MIN, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { buildVaultPage } from '../../scripts/pages/vault.ts';
import { chooseMethods, choosePasscode, signIn, writeDown } from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import type { Policy } from '../../src/client/index.ts';
import { DEFAULT_POLICY } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { TwoFleets } from '../backup/device/two-fleets.ts';
import { Devices, heading, interruptActivation, press, strangersArchive, type } from './devices.ts';
import { guessWrongly } from './guess.ts';
import { giveOtherValues, SecurityKey } from './security-key.ts';

const PROJECT = join(import.meta.dirname, '../..');
const BUSY_MS = 300_000;
const PIN = '830947';
const RESET_READY = 'Your reset is ready';
const RETIRING = 'Your key is on servers that will be shut down';
const KEY = new Secret(new Uint8Array(randomBytes(32)));

let fleets: TwoFleets;
let devices: Devices;
let url: string;

beforeAll(async () => {
  buildVaultPage(PROJECT, join(PROJECT, 'share/vault'));
  fleets = await TwoFleets.up();
  const { port } = fleets.old.config('accounts')['vaultPage'] as { port: number };
  url = `http://localhost:${port}`;
  devices = await Devices.start();
}, BUSY_MS);
afterEach(() => devices?.lose());
afterAll(async () => {
  await devices?.stop();
  await fleets?.down();
}, BUSY_MS);

/** A person who has protected a key on another device. */
async function protectedKey(user: string, policy: Partial<Policy> = {}) {
  const device = await fleets.old.device(user);
  const options = { kdf: KDF_MIN, policy: { ...DEFAULT_POLICY, ...policy } };
  expect(await device.deposit(PASSCODE, KEY, normalisePasscode(PIN), options)).toMatchObject({
    kind: 'deposited',
  });
  return { device, key: KEY };
}

/** To where the vault is opened. */
async function restore(page: Page): Promise<void> {
  await page.goto(`${url}/#restore`);
  await page.getByLabel(texts.restore.choose).setInputFiles(await strangersArchive(KEY));
  await heading(page, texts.restore.unlock);
}

const expectAlert = (page: Page, message: RegExp | string) =>
  page.getByRole('alert').filter({ hasText: message }).waitFor();

const change = (page: Page, method: string, action: string) => press(page, `${method}: ${action}`);

async function beginPasskey(page: Page, name: string): Promise<void> {
  await page.goto(`${url}/#account`);
  await change(page, texts.account.passkey, texts.account.add);
  await type(page, PIN);
  await page.getByLabel(texts.passkey.name).waitFor();
  await type(page, name, texts.passkey.add);
}

describe('a passkey', () => {
  it(
    'opens the vault on a new device when the passcode is locked, and sets a new passcode',
    async () => {
      await protectedKey('alice');
      const page = await devices.new();
      const key = await SecurityKey.plugIn(page);
      await signIn(page, url, 'alice');
      await heading(page, texts.overview.title);
      await beginPasskey(page, 'blue key');
      await press(page, texts.done);
      await page.getByRole('button', { name: `blue key: ${texts.account.removeOne}` }).waitFor();

      // The device is lost, and the security key is not.
      const browser = await page.context().newCDPSession(page);
      await browser.send('Storage.clearDataForOrigin', { origin: url, storageTypes: 'all' });
      await page.evaluate(() => sessionStorage.clear());
      await guessWrongly(await fleets.old.device('alice'), 9);
      await signIn(page, url, 'alice');
      await heading(page, texts.overview.title);
      await restore(page);
      await type(page, '000001');
      await expectAlert(page, /locked for good/);
      await press(page, texts.passkey.use);
      await heading(page, texts.restore.ready);

      await page.goto(`${url}/#account`);
      await change(page, texts.account.passcode, texts.account.change);
      await press(page, texts.passkey.use);
      await choosePasscode(page, '592716');
      await press(page, texts.done);
      await page.getByText(texts.open.left(10)).waitFor();

      // People delete passkeys, and do not know what hangs on them.
      await key.deletePasskeys();
      await restore(page);
      await press(page, texts.passkey.use);
      await expectAlert(page, texts.passkey.unused);
      const other = await fleets.old.device('alice');
      expect(await other.recover(PASSCODE, normalisePasscode('592716'))).toMatchObject({ kind: 'opened' });
    },
    BUSY_MS,
  );

  it(
    'that cannot protect a key is not added, nor is one that the person cancels, and nothing is stored',
    async () => {
      const { device } = await protectedKey('bob');
      const page = await devices.new();
      await signIn(page, url, 'bob');
      await heading(page, texts.overview.title);

      const without = await SecurityKey.plugIn(page, false);
      await beginPasskey(page, 'old key');
      await expectAlert(page, texts.passkey.unsuitable);
      expect(await without.count(), 'what would open nothing').toBe(0);
      await without.unplug();

      const cancelled = await SecurityKey.plugIn(page);
      await cancelled.cancel();
      await press(page, texts.passkey.add);
      await expectAlert(page, texts.passkey.unused);
      await cancelled.unplug();

      const lying = await SecurityKey.plugIn(page);
      await giveOtherValues(page);
      await press(page, texts.passkey.add);
      await expectAlert(page, texts.passkey.unsuitable);
      expect(await lying.count()).toBe(0);
      expect((await device.events(PASSCODE)).events.map(({ kind }) => kind)).not.toContain('announced');
      await page.reload();
      await page.goto(`${url}/#account`);
      await heading(page, texts.account.methods);
      expect(await page.getByRole('button', { name: texts.account.removeOne }).count()).toBe(0);
    },
    BUSY_MS,
  );
});

it(
  'a link that is followed while the page starts opens its target',
  async () => {
    await protectedKey('ingrid');
    const page = await devices.new();
    await signIn(page, url, 'ingrid');
    await heading(page, texts.overview.title);
    await page.addInitScript(() => {
      const listen = window.addEventListener.bind(window);
      window.addEventListener = (...given: Parameters<typeof listen>) => {
        // The last moment at which the page hears of no change.
        if (given[0] === 'hashchange') history.replaceState(undefined, '', '#account');
        listen(...given);
      };
    });
    await page.reload();
    await heading(page, texts.account.methods);
  },
  BUSY_MS,
);

/** No visit finishes it: the person must confirm again. */
async function finishStartOver(page: Page): Promise<void> {
  const isDue = async (): Promise<boolean> => {
    await page.reload();
    await page.getByText(texts.overview.settings).waitFor();
    return page.getByText(RESET_READY).isVisible();
  };
  await expect.poll(isDue, { timeout: 240_000, interval: 5000 }).toBe(true);
  await press(page, texts.next);
  await press(page, texts.anew.finish);
  await chooseMethods(page, '592716');
  await heading(page, texts.anew.done);
}

it(
  'a person who has lost every recovery method resets the account, and has a new vault after the waiting time',
  async () => {
    await protectedKey('carol', { coolingOffSeconds: 30 });
    const page = await devices.new();
    await signIn(page, url, 'carol');
    await heading(page, texts.overview.title);
    await guessWrongly(await fleets.old.device('carol'), 10);
    // The nodes settle the last guess only after a while, and the page says so by itself.
    await page.reload();
    await heading(page, texts.overview.locked);
    await page.getByText(texts.overview.cannotOpen).waitFor();
    await press(page, texts.anew.title);
    await heading(page, texts.anew.title);
    await press(page, texts.anew.request);
    await page.getByText(/Reset requested/).waitFor();
    const link = await page.getByRole('link', { name: texts.anew.link }).getAttribute('href');
    // Another browser has the sign-in and the link, and none of the first one's storage.
    const later = await devices.new();
    await signIn(later, url, 'carol');
    await heading(later, texts.overview.locked);
    await later.goto(`${link}`);
    // The link alone must not make a stranger's reset look like one's own.
    await later.getByText(texts.anew.linkLead).waitFor();
    await press(later, texts.anew.takeOver);
    await later.getByText(/Reset requested|Your reset is ready/).waitFor();
    const isDue = async (): Promise<boolean> => {
      await later.reload();
      await later.getByText(/Reset requested|Your reset is ready/).waitFor();
      return later.getByText(RESET_READY).isVisible();
    };
    await expect.poll(isDue, { timeout: 240_000, interval: 5000 }).toBe(true);
    await press(later, texts.anew.finish);
    await chooseMethods(later, '592716');
    await heading(later, texts.anew.done);
    expect(
      await (await fleets.old.device('carol')).recover(PASSCODE, normalisePasscode('592716')),
    ).toMatchObject({ kind: 'opened' });
  },
  BUSY_MS,
);

it(
  'the owner cancels what a stranger with the same sign-in announced, and adds and removes recovery methods',
  async () => {
    await protectedKey('ivan');
    const stranger = await fleets.old.device('ivan');
    const other = new Secret(new Uint8Array(randomBytes(32)));
    expect(
      await stranger.deposit(PASSCODE, other, normalisePasscode('592716'), { kdf: KDF_MIN }),
    ).toMatchObject({ kind: 'waiting' });
    const page = await devices.new();
    await signIn(page, url, 'ivan');
    await press(page, texts.change.object.action);
    await type(page, PIN, texts.change.object.action);
    await heading(page, texts.cancelled);
    await expectAlert(page, 'change your account’s password');
    await page.goto(`${url}/#overview`);
    await page.getByText(texts.overview.noCode).waitFor();
    expect(await page.getByText('was requested on').count()).toBe(0);

    await press(page, texts.overview.makeCode);
    await type(page, PIN);
    await writeDown(page);
    await press(page, texts.done);
    await page.getByText(texts.account.codeSet).waitFor();

    // The page is closed while the passkey is added, and finishes it the next time.
    const phone = await SecurityKey.plugIn(page);
    await interruptActivation(page, () => beginPasskey(page, 'my phone'));
    await page.goto('about:blank');
    await page.unroute('**/v1/activate');
    await page.goto(`${url}/#account`);
    await change(page, 'my phone', texts.account.removeOne);
    await type(page, PIN, texts.change.unkey.action);
    await press(page, texts.done);
    await heading(page, texts.account.methods);
    expect([await page.getByText('my phone').count(), await phone.count()]).toEqual([0, 0]);
  },
  BUSY_MS,
);

it(
  "the owner cancels a request with the recovery code while the passcode's record is lost",
  async () => {
    const { device } = await protectedKey('judy');
    const code = generateRecoveryCode((length) => new Uint8Array(randomBytes(length))).reveal();
    await device.deposit(RECOVERY_CODE, KEY, readRecoveryCode(code), { kdf: { kind: 'none' } });
    await fleets.old.stop(1, 2, 3);
    const oldDisks = [1, 2, 3].map((node) => fleets.old.snapshot(node, 'data'));
    await fleets.old.start(1, 2, 3);
    await protectedKey('judy');
    await fleets.old.stop(1, 2, 3);
    for (const putBack of oldDisks) putBack();
    await fleets.old.start(1, 2, 3);
    const stranger = await fleets.old.device('judy');
    await expect.poll(async () => (await stranger.remove(RECOVERY_CODE)).kind).toBe('waiting');

    const page = await devices.new();
    await signIn(page, url, 'judy');
    await heading(page, texts.overview.recordLost);
    await press(page, texts.change.object.action);
    await type(page, code, texts.change.object.action);
    await heading(page, texts.cancelled);
    expect(await stranger.remove(RECOVERY_CODE)).toMatchObject({ agreed: { code: 'cancelled' } });
  },
  BUSY_MS,
);

it(
  'the vault opens if a node dies during a guess; if two die, the page says so and continues when one is back',
  async () => {
    await protectedKey('erin');
    const page = await devices.new();
    await signIn(page, url, 'erin');
    await heading(page, texts.overview.title);
    await restore(page);
    await page.route('**/v1/attempt', (route) => fleets.old.kill(1).then(() => route.continue()), {
      times: 1,
    });
    await type(page, PIN);
    await heading(page, texts.restore.ready);
    await page.reload();
    await restore(page);
    await fleets.old.kill(2);
    await type(page, PIN);
    await page.getByText(texts.failed.noQuorum).waitFor();
    await fleets.old.start(1, 2);
    await press(page, texts.next);
    await heading(page, texts.restore.ready);
  },
  BUSY_MS,
);

it(
  'if the guesses are used up while a node is down, the page says why there is no lock, and what is left',
  async () => {
    const { device } = await protectedKey('gwen');
    const page = await devices.new();
    await signIn(page, url, 'gwen');
    await heading(page, texts.overview.title);
    await restore(page);
    await fleets.old.kill(3);
    const truth = texts.overview.unsettled(1);
    try {
      await guessWrongly(device, 10);
      await type(page, PIN);
      await expectAlert(page, truth);
      await page.goto(url);
      await heading(page, texts.overview.usedUp);
      await page.getByText(truth).waitFor();
      await page.getByText(texts.overview.lockedOut).waitFor();
    } finally {
      await fleets.old.start(3);
    }
    await heading(page, texts.overview.locked);
  },
  BUSY_MS,
);

it(
  'the page says that the service cannot be verified if a node has not signed the fleet entry',
  async () => {
    const { cases } = JSON.parse(readFileSync(join(PROJECT, 'conformance/bundles.json'), 'utf8')) as {
      cases: { name: string; given: { bundle: string; roots: string; nowMs: number } }[];
    };
    const forged =
      cases.find(({ name }) => name === 'an entry that one of its nodes did not sign')?.given ??
      expect.fail('there is no such bundle');
    const page = await devices.new();
    await signIn(page, url, 'frank');
    await heading(page, texts.protect.passcode.title);
    await page.clock.setFixedTime(forged.nowMs);
    await page.route('**/vault.json', async (route) => {
      const {
        entry: _,
        relay: __,
        ...settings
      } = (await (await route.fetch()).json()) as Record<string, unknown>;
      await route.fulfill({ json: { ...settings, root: forged.roots, urls: ['https://node.example'] } });
    });
    await page.route(/^https:/, (route) =>
      route.fulfill({ body: forged.bundle, headers: { 'access-control-allow-origin': '*' } }),
    );
    await page.reload();
    await page.getByText('The backup service cannot be verified').waitFor();
  },
  BUSY_MS,
);

/** What the old fleet and the new one keep under a person's passcode and recovery code. */
async function held(user: string) {
  const methods = [fleets.old, fleets.new].map(async (fleet) => {
    const there = await fleet.device(user, 0, { ...(await fleets.old.login(user)), fetch: fleet.fetch });
    return Promise.all([PASSCODE, RECOVERY_CODE].map((method) => there.holds(method)));
  });
  return Promise.all(methods);
}

it(
  'an interrupted move to a newer fleet is finished later, and a deletion leaves nothing in either fleet',
  async () => {
    const { device, key } = await protectedKey('grace');
    const code = { kdf: { kind: 'none' } } as const;
    expect(
      await device.deposit(RECOVERY_CODE, key, normalisePasscode('a long sentence'), code),
    ).toMatchObject({ kind: 'deposited' });
    fleets.publishToPage();
    const page = await devices.new();
    await signIn(page, url, 'grace');
    await page.getByText(RETIRING).waitFor();
    const move = async () => {
      await press(page, texts.change.move.action);
      await type(page, PIN, texts.change.move.action);
    };
    // The passcode gets there, and the recovery code does not: the person closes the page.
    let activations = 0;
    const half = new Promise<void>((done) => {
      void page.route('**/v1/activate', (route) => {
        activations += 1;
        if (activations === 1) return route.continue();
        done();
        return route.abort();
      });
    });
    await move();
    await half;
    await page.goto('about:blank');
    await page.unroute('**/v1/activate');
    await page.goto(url);
    await page.getByText(RETIRING).waitFor();
    await move();
    await heading(page, texts.saved);
    await page.goto(`${url}/#overview`);
    await heading(page, texts.overview.title);
    expect(await page.getByText(RETIRING).count()).toBe(0);
    expect(await held('grace')).toEqual([
      ['nothing', 'nothing'],
      ['registration', 'registration'],
    ]);
    await page.goto(`${url}/#account`);
    await press(page, texts.change.delete.action);
    await type(page, PIN, texts.change.delete.action);
    await heading(page, texts.deleted.title);
    expect((await held('grace')).flat()).toEqual(['nothing', 'nothing', 'nothing', 'nothing']);
  },
  BUSY_MS,
);

it(
  'a person who has lost every recovery method in a retiring fleet starts over in the newer one',
  async () => {
    await protectedKey('heidi', { coolingOffSeconds: 5 });
    fleets.publishToPage();
    const page = await devices.new();
    await signIn(page, url, 'heidi');
    await page.getByText(RETIRING).waitFor();
    await page.goto(`${url}/#anew`);
    await press(page, texts.anew.request);
    await page.waitForURL(`${url}/#overview`);
    await finishStartOver(page);
    expect(await held('heidi')).toEqual([
      ['nothing', 'nothing'],
      ['registration', 'registration'],
    ]);
  },
  BUSY_MS,
);

it(
  'a change in a retiring fleet moves the account first, and only if the person agrees',
  async () => {
    await protectedKey('iris');
    fleets.publishToPage();
    const page = await devices.new();
    await signIn(page, url, 'iris');
    await page.getByText(RETIRING).waitFor();
    await page.goto(`${url}/#change/passcode`);
    await type(page, PIN);
    await page.getByText(texts.mustMove).waitFor();
    expect((await held('iris')).map(([passcode]) => passcode)).toEqual(['registration', 'nothing']);
    await press(page, texts.change.move.action);
    await choosePasscode(page, '592716');
    await heading(page, texts.saved);
    expect((await held('iris')).map(([passcode]) => passcode)).toEqual(['nothing', 'registration']);
  },
  BUSY_MS,
);
