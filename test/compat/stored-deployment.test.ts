/**
 * An operator upgrades the deployment of each release (writers/deployment-program.ts). Its hosts have stored their
 * PINs. The tests form one scenario, in order.
 *
 * @needs clock
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCheapKdf } from '../cheap-kdf.ts';
import { accountService, installHost, programsOf } from './deployed-hosts.ts';
import { isSince } from './releases.ts';
import { recoveredKey, storedDevice } from './stored-devices.ts';
import { releasesWith } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES } from './stored-secrets.ts';
import { StoredOperator } from './stored-upgrade.ts';

useCheapKdf();

describe.each(releasesWith('deployment', '0.6'))('the deployment of $version', ({ version }) => {
  let stored: StoredFleet;
  let operator: StoredOperator;
  const programsAt = (nodes: readonly string[]) => nodes.flatMap((node) => programsOf(stored.folder, node));
  const stopHost = (node: string) => stored.stop(programsAt([node]).map(({ name }) => name));

  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'deployment' });
    operator = new StoredOperator(stored);
  });
  afterAll(() => stored?.remove());

  test('its hosts start with their stored PINs, and a user recovers a key', async () => {
    await stored.startPrograms([accountService(stored.folder), ...programsAt(NODES)]);
    expect(await recoveredKey(stored, 'alice', PASSCODES.first)).toBe(keyOf('alice'));
  });

  const ofClients = () =>
    ['fleet-entry', 'profile'].map((name) => stored.readJson(`vault/clients/${name}.json`));

  if (isSince(version, '0.9'))
    test("the operator's folder generates the same files for clients again", async () => {
      const before = ofClients();
      await operator.machine.type('rm -r clients && holdfast deploy generate');
      expect(ofClients()).toMatchObject(before);
    });
  else
    test('no files are generated for its release', async () => {
      const { screen } = await operator.machine.try('holdfast deploy generate');
      expect(screen).toContain('this CLI manages only 0.9 and later');
    });

  test("the custodians' cards sign the next release, and clients get the same files", async () => {
    const before = ofClients();
    const release = await operator.nameNextRelease();
    await operator.machine.type('cp release-keys earlier-keys && rm -r clients');
    await operator.sign();
    await operator.machine.type(`holdfast release verify ${release} --key earlier-keys`);
    expect(ofClients()).toMatchObject(before);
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
