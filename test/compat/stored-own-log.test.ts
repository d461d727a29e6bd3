/**
 * Today's code goes on with a log that the operator runs, its root with a threshold, and the publisher's folder
 * (writers/own-log-program.ts). The tests form one scenario, in order.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCheapKdf } from '../cheap-kdf.ts';
import { accountService, installPublisher, programsOf, witnessAt } from './deployed-hosts.ts';
import { recoveredKey, storedDevice } from './stored-devices.ts';
import { releasesThatStored } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES } from './stored-secrets.ts';
import { StoredOperator } from './stored-upgrade.ts';

useCheapKdf();

const ROOT = '--root vault/clients/root.json';
const PUBLISHER = '--config ../fleet/publisher/etc/operator.json';

describe.each(releasesThatStored('own-log'))('the own log of $version', ({ version }) => {
  let stored: StoredFleet;
  let operator: StoredOperator;

  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'own-log' });
    operator = new StoredOperator(stored);
    const witnesses = Object.entries<string>(stored.readJson('witnesses.json'));
    await stored.startPrograms([
      accountService(stored.folder),
      ...witnesses.map(([name, url]) => witnessAt(stored.folder, name, url)),
      ...NODES.flatMap((node) => programsOf(stored.folder, node)),
    ]);
  });
  afterAll(() => stored?.remove());

  test('its root still needs two of its three cosigners', async () => {
    const { out } = await stored.succeeds(`log policy ${ROOT}`);
    expect(out).toMatch(/^group \S+ 2( \S+){3}$/m);
  });

  test("the publisher's folder renews the cosignatures of its entry", async () => {
    await operator.machine.type(`holdfast operator refresh ${PUBLISHER}`);
    expect(await recoveredKey(stored, 'alice', PASSCODES.first)).toBe(keyOf('alice'));
  });

  test("the publisher's folder is generated again for the next release, and publishes the next entry with the custodians' cards", async () => {
    const before = stored.readJson('vault/publisher/etc/operator.json');
    await operator.machine.type('rm -r publisher log-host');
    await operator.nameNextRelease();
    await operator.sign();
    const fleets = before.fleets.map((fleet: object) => ({ ...fleet, measurements: [expect.anything()] }));
    expect(stored.readJson('vault/publisher/etc/operator.json')).toMatchObject({ ...before, fleets });
    installPublisher(stored.folder);
    const publish = `holdfast operator publish --renew ${PUBLISHER} --cards ../fleet/publisher/etc/shares`;
    expect(
      await operator.machine.type(publish, operator.room.inTurn(['Carl', 'Eve'], 'publishing')),
    ).toContain('entry 2');
  });

  test('a device that knew the first entry registers under the second', async () => {
    await (await storedDevice(stored, 'alice')).store(PASSCODES.second, keyOf('alice'));
    expect(await recoveredKey(stored, 'alice', PASSCODES.second)).toBe(keyOf('alice'));
  });

  test("the log's root key signs the next root", async () => {
    await operator.machine.type('holdfast deploy root --renew', operator.room.person);
    expect(stored.readJson('vault/roots/2.root.json').signatures).toHaveLength(2);
  });
});
