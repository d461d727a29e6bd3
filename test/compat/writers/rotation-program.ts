/** Erin rotates her key twice. Her history, her tablet and the recovery code `ended` are from before that. */
import { contentsOf } from '../history-contents.ts';
import { keyOf, PASSCODES, SEED } from '../stored-secrets.ts';
import { connect, folderStorage, openHistory, sdk, writeJson } from './release-sdk.ts';

const vault = await connect('erin', 'phone');
const historyUnder = (key: string) =>
  openHistory({
    vault,
    key,
    storage: folderStorage('erin.history'),
    state: sdk.fileStorage('devices/erin-phone'),
  });

const firstKey = keyOf('erin');
await vault.store(PASSCODES.first, firstKey);
await vault.setSecret(firstKey, 'seed', SEED);
await vault.addContact(firstKey, 'Bob', { show: () => undefined });
const ended = await vault.addRecoveryCode(firstKey);
await historyUnder(firstKey).backup([{ name: 'messages.db', data: Buffer.from('See you at noon') }]);
await (await connect('erin', 'tablet')).recover(PASSCODES.first);

await vault.rotate(firstKey, PASSCODES.second, { newKey: keyOf('erin', 1) });
const { key } = await vault.rotate(keyOf('erin', 1), PASSCODES.third, { newKey: keyOf('erin', 2) });
const current = await vault.addRecoveryCode(key);
writeJson('erin.json', { codes: { ended, current }, history: await contentsOf(historyUnder(key)) });
