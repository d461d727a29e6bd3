/** The step `history` of the benchmark's apps, with the SDK on Node. */
import { readdirSync, readFileSync } from 'node:fs';
import { generateKey } from '../../../src/client/index.ts';
import {
  fileItem,
  folderStorage,
  restoreToFolder,
} from '../../../src/client/platforms/node/history/index.ts';
import { openHistory, serverStorage } from '../../../src/client/platforms/node/history/main.ts';
import { connect, fileStorage } from '../../../src/client/platforms/node/index.ts';
import type { Settings } from '../../../test/native/backend.ts';
import { timed } from '../interfaces/job.ts';

const settings: Settings & { rounds: number } = JSON.parse(readFileSync(process.argv[3] ?? '', 'utf8'));
const { profile, server, user, passcode, folder, data, rounds } = settings;

const vault = await connect({
  profile,
  storage: fileStorage(folder),
  async login({ clientKey }) {
    const init = {
      method: 'POST',
      headers: { authorization: `Bearer ${user}` },
      body: JSON.stringify(clientKey),
    };
    return (await fetch(`${server}/login`, init)).text();
  },
});
const key = generateKey();
const store = await timed(() => vault.store(passcode, key));

const items = [
  fileItem('messages.db', `${data}/messages.db`, { inPlace: true }),
  ...readdirSync(`${data}/media`).map((name) =>
    fileItem(`media/${name}`, `${data}/media/${name}`, { version: '1' }),
  ),
];
const backupMs: number[] = [];
const restoreMs: number[] = [];
for (let round = 0; round < rounds; round += 1) {
  const storage = serverStorage({
    url: `${server}/history`,
    headers: () => ({ authorization: `Bearer ${user}-${round}` }),
  });
  const home = `${folder}/${round}`;
  const history = openHistory({
    vault,
    key,
    storage,
    state: fileStorage(home),
    cache: folderStorage(home),
  });
  backupMs.push(await timed(() => history.backup(items, { marks: [crypto.randomUUID()] })));
  restoreMs.push(await timed(async () => restoreToFolder(await history.open(), `${data}-${round}`)));
}
const recover = await timed(() => vault.recover(passcode));
const rotate = await timed(() => vault.rotate(key, `${passcode} again`));
console.log(JSON.stringify({ backupMs, restoreMs, vaultMs: { store, recover, rotate } }));
