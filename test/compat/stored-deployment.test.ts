/**
 * An operator upgrades the deployment of each release (writers/deployment-program.ts). Its hosts have stored their
 * PINs. The tests form one scenario, in order.
 *
 * @needs clock
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCheapKdf } from '../cheap-kdf.ts';
import { Machine, pathWithCommand, Room } from '../docs/machines.ts';
import { accountService, installHost, programsOf, writeSmallRelease } from './deployed-hosts.ts';
import { recoveredKey, storedDevice } from './stored-devices.ts';
import { releasesWith } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES } from './stored-secrets.ts';

useCheapKdf();

describe.each(releasesWith('deployment', '0.6'))('the deployment of $version', ({ version }) => {
  const room = new Room();
  let stored: StoredFleet;
  let operator: Machine;
  const programsAt = (nodes: readonly string[]) => nodes.flatMap((node) => programsOf(stored.folder, node));
  const stopHost = (node: string) => stored.stop(programsAt([node]).map(({ name }) => name));

  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'deployment' });
    for (const [name, card] of Object.entries<string>(stored.readJson('cards.json')))
      room.cards.set(name, card);
    operator = new Machine(stored.path('shell'), stored.path('vault'), pathWithCommand(stored.path('shell')));
    operator.prefix = ['env', ...Object.entries(stored.clock).map((variable) => variable.join('='))];
  });
  afterAll(() => stored?.remove());

  test('its hosts start with their stored PINs, and a user recovers a key', async () => {
    await stored.startPrograms([accountService(stored.folder), ...programsAt(NODES)]);
    expect(await recoveredKey(stored, 'alice', PASSCODES.first)).toBe(keyOf('alice'));
  });

  test("the operator's folder generates the same files for clients again", async () => {
    const ofClients = () =>
      ['fleet-entry', 'profile'].map((name) => stored.readJson(`vault/clients/${name}.json`));
    const before = ofClients();
    await operator.type('rm -r clients && holdfast deploy generate');
    expect(ofClients()).toMatchObject(before);
  });

  test("the custodians' cards sign the next release", async () => {
    const release = await writeSmallRelease(stored.path('vault'), '9.0.0');
    stored.edit(['vault/holdfast.yaml'], (text) => text.replace(/^release: .*/m, `release: ${release}`));
    await operator.type('cp release-keys earlier-keys && holdfast deploy sign', room.person);
    await operator.type(`holdfast release verify ${release} --key earlier-keys`);
  });

  test('a host starts from its new folder without custodians, and takes part in a change', async () => {
    await stopHost('node-1');
    installHost(stored.folder, 'node-1');
    stored.adapt(['fleet/node-1/node.json']);
    await stored.startPrograms(programsAt(['node-1']));
    await stopHost('node-2');
    await (await storedDevice(stored, 'alice')).store(PASSCODES.second, keyOf('alice'));
    expect(await recoveredKey(stored, 'alice', PASSCODES.second)).toBe(keyOf('alice'));
  });
});
