/** Tests a `BackupAccount` on real cores that are restored from a snapshot from before a rotation. */
import '../fast-signatures.ts';
import { expect, onTestFinished, test } from 'vitest';
import { type AccountState, memoryTexts, openBackupAccount } from '../../../src/client/index.ts';
import { Operator } from '../../account/operator.ts';
import { optionsFor } from '../../node/snapshot/devices.ts';
import { expectConsistent } from './consistency.ts';

function kindsOf(state: AccountState): string[] {
  expectConsistent(state);
  return state.alerts.map(({ kind }) => kind).filter((kind) => kind !== 'no-second-method');
}

test('after a fleet restore, no phone loses its key or backs up under the stolen one', {
  timeout: 600_000,
}, async () => {
  const operator = await Operator.begin(3);
  onTestFinished(() => operator.stop().then(() => operator.remove()));
  const newPhone = (userId: string) => {
    const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
    return () => openBackupAccount({ ...optionsFor(operator.service, userId), userId, ...stores });
  };
  const [early, late] = [newPhone('early'), newPhone('late')];
  for (const phone of [early, late]) await phone().turnOn({ passcode: '83120465' });
  await operator.cause({ event: 'snapshot', site: 0 });
  for (const phone of [early, late]) await phone().reportLostDevice('55190273');
  const [earlyKeys, lateKeys] = [await early().keysForRestore(), await late().keysForRestore()];
  await operator.cause({ event: 'restore', site: 0 });

  // This phone brings its rotation back, and nothing changes during the hold.
  expect(kindsOf(await early().refresh())).toEqual(['fleet-restored']);
  expect((await early().prepareBackup()).key).toBe(earlyKeys[0]);
  expect((await early().changePasscode('60937152')).kind).toBe('wait');

  // A new phone is told of the restore before it spends a guess. Then it changes the account under the stolen key.
  const tablet = newPhone('late')();
  expect((await tablet.unlock({ passcode: '55190273' })).kind).toBe('state-changed');
  expect([kindsOf(tablet.state), tablet.state.guessesLeft]).toEqual([['fleet-restored'], 3]);
  expect((await tablet.unlock({ passcode: '83120465' })).kind).toBe('done');
  await operator.cause({ event: 'eight days', site: 0 });
  expect((await tablet.changePasscode('60937152')).kind).toBe('done');

  const phone = late();
  expect(kindsOf(await phone.refresh())).toEqual(['fleet-restored']);
  expect(await phone.prepareBackup()).toMatchObject({
    key: undefined,
    urgentAlerts: [{ kind: 'fleet-restored' }],
  });
  expect((await phone.signOut()).kind).toBe('confirm');
  await phone.dismiss(String(phone.state.alerts[0]?.id));
  expect(kindsOf(phone.state)).toEqual(['key-replaced']);
  await phone.unlock({ passcode: '60937152' });
  expect(await phone.prepareBackup()).toMatchObject({
    key: undefined,
    urgentAlerts: [{ kind: 'unfinished-rotation' }],
  });
  expect((await phone.reportLostDevice('71402586')).kind).toBe('done');
  expect(lateKeys).not.toContain((await phone.prepareBackup()).key ?? lateKeys[0]);
  expect(await phone.keysForRestore()).toEqual(expect.arrayContaining([...lateKeys]));
});
