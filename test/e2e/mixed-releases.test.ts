/**
 * A fleet of the last release is upgraded node by node, and both releases serve everything together. Then that
 * release's SDK and command use today's nodes. The release is real: its own code and packages make the tokens
 * and stores, which today's code takes over unchanged.
 * @needs releases
 */
import '../client/fast-signatures.ts';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { clientKeyJwk, PASSCODE } from '#protocol/registration';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { connect, fetchWith, fileStorage, type Web } from '../../src/client/platforms/node/index.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { choosePasscode, normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { stop as stopMember } from '../../src/operator/dev/fleet/processes.ts';
import { startMember, stopFleet } from '../../src/operator/dev/fleet/start.ts';
import type { FleetStatus } from '../../src/operator/dev/fleet/status.ts';
import { memberOf, requireLayout } from '../../src/operator/local/layout.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { MAIN, ran } from '../cli/holdfast.ts';
import { Device, type Secrets } from '../cli/person.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { QUICK_START } from '../quick-start.ts';
import { checkOut } from './earlier-releases.ts';
import { type Profile, QUICK } from './fleet.ts';

useCheapKdf();
const passcode = '271828';
const OLD_MAIN = join(checkOut(LAST_RELEASE.commit), 'src/cli/main.ts');

describe(`a fleet of ${LAST_RELEASE.version}`, () => {
  let folder: string;
  let profile: Profile;
  let web: Web | undefined;
  const at = (name: string): string => join(folder, name);
  const member = (node: number) => memberOf(requireLayout(at('fleet')), `node-${node}`);

  async function dev(...args: readonly string[]): Promise<void> {
    const { code, err } = await ran(process.execPath, [
      ...QUICK_START,
      OLD_MAIN,
      'dev',
      ...args,
      '--dir',
      at('fleet'),
    ]);
    if (code !== 0) throw new Error(err);
  }
  const stop = (node: number) => stopMember(member(node));
  const startOld = (node: number) => dev('start', `node-${node}`);
  const startNew = (node: number) => startMember(requireLayout(at('fleet')), member(node));

  /** Sets a device up with the CLI of the last release. @returns that command on this device */
  async function oldDevice(home: string, user: string) {
    const run = (args: readonly string[], secrets: Secrets = {}) =>
      new Device(at(home)).run(args, secrets, [OLD_MAIN]);
    expect(await run(['setup', '--profile', at('fleet/profile.json'), '--user', user])).toMatchObject({
      code: 0,
    });
    return run;
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'holdfast-mixed-'));
    await dev('up', '--nodes', '3');
    // From its next start on, a node no longer asks for bundles twice a second.
    for (const { config } of requireLayout(at('fleet')).nodes)
      writeFileSync(
        config,
        readFileSync(config, 'utf8').replace(/"intervalMs": 500\b/, '"intervalMs": 5000'),
      );
    profile = JSON.parse(readFileSync(at('fleet/profile.json'), 'utf8')) as Profile;
    web = fetchWith(readFileSync(profile.caFile, 'utf8'));
    mkdirSync(at('files'));
    writeFileSync(at('files/a'), 'hello');
  }, 900_000);

  afterAll(async () => {
    await web?.close();
    await stopFleet(at('fleet')).finally(() => rmSync(folder, { recursive: true, force: true }));
  });

  async function accessTokenOf(user: string, clientKey: object): Promise<string> {
    const body = JSON.stringify({ user, clientKey });
    const ask = () =>
      web!.fetch(`${profile.accounts}/login`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', connection: 'close' },
        body,
      });
    // The service may close an idle connection at the moment at which it is used again.
    return ((await (await ask().catch(ask)).json()) as { pass: string }).pass;
  }

  const vaultOf = (user: string) =>
    connect({
      profile: { tenant: profile.tenant, entryFile: at('fleet/fleet-entry.json'), allowSimulated: true },
      login: ({ clientKey }) => accessTokenOf(user, clientKey),
      storage: fileStorage(at(`app-${user}`)),
      fetch: web!.fetch,
    });

  /** @param first the node that carries the messages */
  async function device(user: string, first: number): Promise<VaultClient> {
    const clientKey = await generateClientKey();
    const accessToken = await accessTokenOf(user, clientKeyJwk(clientKey.publicKey));
    const entry = parseEntry(readFileSync(at('fleet/fleet-entry.json'), 'utf8'));
    const session = {
      clientKey,
      accessToken: new Secret(accessToken),
      tenant: profile.tenant,
      pendingStore: memoryPendingStore(),
      fetch: web!.fetch,
    };
    return new VaultClient({
      entry,
      allowSimulated: true,
      ...session,
      first: first - 1,
      argon2id: nativeArgon2id,
    });
  }

  const deposited = new Map<string, Uint8Array>();

  async function deposit(user: string, first: number): Promise<void> {
    const secret = new Uint8Array(randomBytes(32));
    const done = await (await device(user, first)).deposit(
      PASSCODE,
      new Secret(secret),
      await choosePasscode(passcode, [user]),
      QUICK,
    );
    expect(done).toMatchObject({ kind: 'deposited' });
    deposited.set(user, secret);
  }

  async function recover(user: string, first: number): Promise<void> {
    const found = await (await device(user, first)).recover(PASSCODE, normalisePasscode(passcode));
    expect(found.kind === 'opened' ? [...found.opened.secret] : found).toEqual([...deposited.get(user)!]);
  }

  test("its nodes and today's recover what either accepted, and catch up from each other during a rolling upgrade", async () => {
    await deposit('before', 1);

    await stop(1);
    await deposit('without-1', 2);
    await startNew(1);
    for (const first of [1, 2]) await recover('before', first);
    // Neither an old member nor an old coordinator is taken for one that reports no change.
    for (const first of [1, 2]) expect(await (await device('before', first)).poll()).toBe('unsupported');
    await deposit('by-new', 1);
    await deposit('by-old', 2);
    for (const user of ['by-new', 'by-old']) for (const first of [1, 3]) await recover(user, first);
    const [vault, key] = [await vaultOf('by-new'), deposited.get('by-new')!];
    expect(await clientOf(vault).activeMethods()).toHaveLength(1);
    await vault.setSecret(key, 'early', key);

    // The tools of each release read the nodes of both.
    for (const main of [MAIN, OLD_MAIN]) {
      const { out } = await ran(process.execPath, [
        ...QUICK_START,
        main,
        'dev',
        'status',
        '--json',
        '--dir',
        at('fleet'),
      ]);
      const { members } = JSON.parse(out) as FleetStatus;
      const nodes = members.filter(({ name }) => name.startsWith('node-'));
      expect(nodes.map(({ membership }) => membership)).toEqual(['voting', 'voting', 'voting']);
    }

    // A new node has learnt what it missed from the old ones, and is now needed.
    await stop(3);
    await recover('without-1', 1);
    await startNew(3);

    // An old node catches up from new ones, and is then needed.
    await stop(2);
    await vault.setSecret(key, 'seed', key);
    await vault.addContact(key, 'Bob', { show: () => undefined });
    await deposit('after-secrets', 1);
    await startOld(2);
    const watcher = await device('after-secrets', 1);
    const generationAtOld = async () =>
      (await watcher.status(PASSCODE)).reports.find(({ signer }) => signer === vault.fleet.nodes[1]?.id)
        ?.generation;
    await expect.poll(generationAtOld, { timeout: 240_000, interval: 1000 }).toBe(1);
    await stop(3);
    await recover('after-secrets', 2);
    await startNew(3);

    await stop(2);
    await startNew(2);
    for (const user of deposited.keys()) await recover(user, 2);
    await expect.poll(async () => (await device('before', 2)).poll(), { timeout: 60_000 }).toHaveLength(3);
  }, 600_000);

  test("its CLI backs up and restores with today's nodes", async () => {
    const first = await oldDevice('first', 'ada');
    expect(await first(['backup', at('files'), '--to', at('backup')], { passcode })).toMatchObject({
      code: 0,
    });
    const second = await oldDevice('second', 'ada');
    const restore = ['restore', at('backup'), '--to', at('back')];
    expect(await second(restore, { passcode: '314159' })).toMatchObject({ code: 3 });
    expect(JSON.parse((await second(['status', '--json'])).out)).toMatchObject({
      guessesLeft: 9,
      locked: false,
    });
    expect(await second(restore, { passcode })).toMatchObject({ code: 0 });
    expect(readFileSync(at('back/a'), 'utf8')).toBe('hello');
  });

  test('its CLI shows an account that has secrets and contacts', async () => {
    const { out } = await (await oldDevice('third', 'by-new'))(['status', '--json']);
    expect(JSON.parse(out)).toMatchObject({ guessesLeft: 10 });
  });
});
