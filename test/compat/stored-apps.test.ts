/**
 * Today's code goes on with the rotated accounts and the native apps of each release. They share a fleet: see
 * writers/rotation-program.ts and writers/embedded-program.ts.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bundleEmbedded } from '../../scripts/packages/embedded.ts';
import { openHistory } from '../../src/client/history/index.ts';
import { folderStorage } from '../../src/client/history/node/index.ts';
import { fileStorage } from '../../src/client/node/index.ts';
import { PROJECT } from '../../src/operator/local/layout.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { type Conversation, converse, shapeOf } from './embedded/conversation.ts';
import { expectedAnswer } from './embedded/expected-answer.ts';
import { deviceCallbacks, EmbeddedHost } from './embedded/host.ts';
import { contentsOf } from './history-contents.ts';
import { fetchFrom, loginOf, newDevice, recoveredKey, storedDevice } from './stored-devices.ts';
import { isTestedInDepth, releasesWith } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES, SEED } from './stored-secrets.ts';

useCheapKdf();
const script = bundleEmbedded(PROJECT);

describe.each(releasesWith('apps', '0.5'))('release $version', ({ version }) => {
  let stored: StoredFleet;
  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'apps' });
    await stored.start(['accounts', ...NODES]);
  });
  afterAll(() => stored?.remove());

  describe('an account that its CLI rotated', () => {
    test('the new passcode opens the archives under both keys, and the next one, on a new device', async () => {
      await stored.succeeds('backup files --to alice.next --home alice');
      await stored.succeeds('setup --profile fleet/profile.json --user alice --home new');
      for (const archive of ['alice.backup', 'alice.rotated', 'alice.next'])
        await stored.restores(`${archive} --home new --passcode-fd 3`, PASSCODES.second);
    });

    test('the lost device makes no further backup', async () => {
      const { code, err } = await stored.holdfast('backup files --to lost.next --home alice.lost');
      expect(code, err).toBe(1);
      expect(err).toContain('superseded');
    });
  });

  describe('an account that its SDK rotated twice', () => {
    const key = keyOf('erin', 2);
    const earlierKeys = [keyOf('erin', 1), keyOf('erin')];

    test('a new device finds the key, the earlier keys and the secrets', async () => {
      const vault = await newDevice(stored, 'erin');
      expect(await vault.recover(PASSCODES.third)).toMatchObject({ key, stale: false });
      expect(await vault.recoverWithCode(stored.readJson('erin.json').codes.current)).toMatchObject({ key });
      expect(await vault.earlierKeys(key)).toEqual(earlierKeys);
      expect(await vault.secrets(key)).toEqual(new Map([['seed', SEED]]));
      expect(await vault.account.lastRotation()).toBe('rotated');
    });

    test('the first key and its recovery methods control nothing', async () => {
      const tablet = await storedDevice(stored, 'erin', 'devices/erin-tablet');
      expect(await tablet.checkKey(keyOf('erin'))).toBe('replaced');
      await expect(tablet.delete(keyOf('erin'))).rejects.toMatchObject({ code: 'not-allowed' });
      expect((await tablet.recoverWithCode(stored.readJson('erin.json').codes.ended)).kind).toBe('wrong');
      expect((await tablet.contacts(key)).names).toEqual([]);
      expect(await tablet.residualAccess(key)).toEqual([]);
    });

    test('the phone rotates again, and continues the history that is under the first key', async () => {
      const vault = await storedDevice(stored, 'erin');
      await expect(vault.rotate(key, PASSCODES.third)).rejects.toMatchObject({ code: 'weak-passcode' });
      const { key: next } = await vault.rotate(key, '47205918');
      expect(await recoveredKey(stored, 'erin', '47205918')).toBe(next);
      expect(await vault.earlierKeys(next)).toEqual([key, ...earlierKeys]);

      const storage = folderStorage(stored.path('erin.history'));
      const history = openHistory({
        vault,
        key: next,
        storage,
        state: fileStorage(stored.path('devices/erin-phone')),
      });
      expect(await contentsOf(history)).toMatchObject(stored.readJson('erin.json').history);
      const item = { name: 'messages.db', data: Buffer.from('See you at one') };
      expect(await history.backup([item])).toMatchObject({ keyChecked: true, missing: [] });
      expect((await openHistory({ key: next, storage }).check()).intact).toHaveLength(2);
    });
  });

  describe("a host for its embedded script, with today's script", () => {
    const callbacksOf = (user: string, storage = {}) => ({
      ...deviceCallbacks(fetchFrom(stored), storage),
      login: loginOf(stored, user),
    });

    // Each release has recorded the same calls.
    if (isTestedInDepth(version))
      describe('repeating its recorded calls', () => {
        let recorded: Conversation;
        let replayed: Conversation;

        beforeAll(async () => {
          recorded = stored.readJson('embedded-calls.json');
          const calls = recorded.exchanges.map(({ call }) => call);
          replayed = await converse(script, calls, callbacksOf('replayed'), stored.now);
        });

        test('gets the same answer to every call', () => {
          for (const [i, { call, answer }] of recorded.exchanges.entries())
            expect
              .soft(replayed.exchanges[i]?.answer, `call ${i}, ${call.method}`)
              .toMatchObject(expectedAnswer(call, answer));
        });

        test('gets only the callbacks that it knows, with the parameters that it knows', () => {
          const signatures = ({ requests }: Conversation) =>
            new Set(requests.map(({ method, params }) => `${method}/${params.length}`));
          expect(signatures(replayed)).toEqual(signatures(recorded));

          // An object may have gained members. A host passes HTTP headers on, whatever their names.
          const known = recorded.requests.map((request) =>
            shapeOf(request, request.method).filter((line) => !line.includes('.headers.')),
          );
          const unknown = replayed.requests
            .map((request) => shapeOf(request, request.method))
            .filter((shape) => !known.some((lines) => lines.every((line) => shape.includes(line))));
          expect(unknown).toEqual([]);
        });
      });

    test('keeps its client key, and finishes the change of passcode that its storage holds', async () => {
      const { options, storage, login } = stored.readJson('embedded-storage.json');
      const names = Object.keys(storage);
      const key = keyOf('native');
      const host = new EmbeddedHost(script, callbacksOf('native', storage), stored.now);
      const asked = (name: string) =>
        host.requests.filter(({ method }) => method === name).map(({ params }) => params[0]);

      expect((await host.call('connect', options)).error).toBeUndefined();
      expect(await host.call('status')).toMatchObject({
        result: { kind: 'stored', interrupted: 'took-effect' },
      });
      expect(await host.call('recover', PASSCODES.second)).toMatchObject({ result: { key, stale: false } });
      expect(await host.call('secrets', key)).toMatchObject({
        result: { seed: Buffer.from(SEED).toString('base64url') },
      });
      expect(asked('login')[0]).toMatchObject(login);
      expect(asked('getItem')).toEqual(expect.arrayContaining(names));
    });
  });
});
