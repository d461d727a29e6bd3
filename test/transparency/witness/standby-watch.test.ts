/** Tests that a cosigner judges the witness's silence only by what it has heard from the witness itself. */
import { expect, test } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { formatNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { takeoverOf } from '../../../src/protocol/trust/standby-witness.ts';
import { heartbeatText, observe, openHeartbeat } from '../../../src/transparency/rules/heartbeat.ts';
import { followRoot } from '../../../src/transparency/witness/standby/follow.ts';
import { Watcher } from '../../../src/transparency/witness/standby/watcher.ts';
import { noteKey } from '../../protocol/tlog/keys.ts';
import { COSIGNERS, ROOT_KEYS, STANDBY, signedBy, standbyRoot } from '../../protocol/trust/standby-world.ts';
import { NOW_MS, rootKey } from '../../protocol/trust/world.ts';

const root = await standbyRoot({ version: 2 });
const otherLog = noteKey(root.log.name, 'another');
const earlier = await standbyRoot({ standby: { ...STANDBY, log: otherLog.vkey.text } });
const observation = { root, silentMs: STANDBY.silenceSeconds * 1000 };
const blank = { witnessed: [], watched: [], keys: [], observation: undefined, nowMs: NOW_MS };
const state = { ...blank, ...followRoot(blank, root, undefined), observation };

test("a heartbeat is refused unless the log's key has signed it", async () => {
  const text = heartbeatText(NO_ID, root);
  const forged = formatNote({ text, signatures: [await signNote(text, otherLog.vkey, otherLog.sign)] });
  expect(() => openHeartbeat(forged, NO_ID)).toThrow('did not sign');
});

test('a heartbeat with an earlier root does not reset the time for which the witness counts as silent', () => {
  expect(observe({ root, silentMs: 1 }, earlier, 2)).toEqual({ root, silentMs: 3 });
});

test('after a restart, a cosigner polls the witness before it attests that the witness is silent', async () => {
  const nothing = async () => undefined;
  const watcher = new Watcher(state.watched[0]!, observation, {
    ...COSIGNERS[0]!,
    files: { read: nothing, write: nothing },
    clock: () => NOW_MS,
    monotonicMs: () => 0,
    get: nothing,
    logger: { info: nothing, warn: nothing, error: nothing },
  });
  expect(await watcher.report()).not.toHaveProperty('statement');
  await watcher.poll();
  expect(await watcher.report()).toHaveProperty('statement');
});

test('a cosigner does not switch to a standby that only an earlier root names', () => {
  const takeover = { roots: [earlier.text], statements: [], checkpoint: '', entries: [] };
  const next = signedBy(takeoverOf(earlier), ROOT_KEYS.operator);
  expect(() => followRoot(state, next, takeover)).toThrow('does not name this standby');
});

test('an ordinary request cannot make a cosigner watch another witness', async () => {
  const other = await standbyRoot({}, rootKey('a stranger'));
  expect(() => followRoot(state, other, undefined)).toThrow('has another witness');
});
