/**
 * What each release stored opens with today's code: tokens, stores, counters, configurations, homes, backups,
 * logs, roots and evidence. The fleets of format version 1 are in stored-migration.test.ts.
 *
 * @needs postgres
 */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { afterAll, assert, beforeAll, describe, expect, test } from 'vitest';
import { successionIn } from '../../src/operator/ceremony/steps/existing-fleet.ts';
import { whyMaybeUnfinished } from '../../src/operator/deployment/spares/last-replacement.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import { parseEntry } from '../../src/protocol/exports/fleet.ts';
import { POSTGRES_BIN, PostgresServer } from '../node/server/store/postgres-server.ts';
import { isSince } from './releases.ts';
import { storedDevice } from './stored-devices.ts';
import { isTestedInDepth, releasesWith } from './stored-fixtures.ts';
import { NODES, PASSCODE, StoredFleet } from './stored-fleet.ts';

let server: PostgresServer;
let stored: StoredFleet;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server?.end());

describe.each(releasesWith('fleet', '0.1'))('data that was stored by $version', ({ version, format }) => {
  beforeAll(async () => {
    stored = await StoredFleet.of(version);
  });
  afterAll(() => stored?.remove());

  test("a backup is restored with its 64-digit key, and the CLI's home folder makes further backups", async () => {
    await stored.restores('dave.backup --home nobody --key64-fd 3', stored.read('dave.key64'));
    await stored.succeeds('backup files --to dave.next --key64 --home dave');
    await stored.restores('dave.next --home nobody --key64-fd 3', stored.read('dave.key64'));
  });

  test('the evidence verifies under the root', async () => {
    await stored.succeeds('verify evidence --root fleet/root.json --allow-simulated');
  });

  test('witness and cosigner start, and the log passes its audit', async () => {
    await stored.start(['witness', 'third-party']);
    const { witnessPort } = JSON.parse(`${stored.read('fleet/transcript.jsonl').split('\n')[0]}`).facts
      .parameters.overTheAir;
    await stored.succeeds(
      `log audit --root fleet/root.json --log https://127.0.0.1:${witnessPort} --ca fleet/witness-ca.pem`,
    );
    // The nodes must do without them.
    await stored.stop();
  });

  if (format > 1) describe('its nodes', () => testNodes(version));
});

function testNodes(version: string): void {
  // Node 1 has its counters in the token, node 2 on disk. Node 3 gets the records that the release wrote to
  // PostgreSQL.
  beforeAll(async () => {
    const database = await server.database(`stored_${version.replace('.', '_')}`);
    const address = ['-h', database.host, '-U', database.user, '-d', database.name];
    execFileSync(`${POSTGRES_BIN}/psql`, [
      ...address,
      '-v',
      'ON_ERROR_STOP=1',
      '-qf',
      stored.path('node-3.sql'),
    ]);
    rmSync(stored.path('fleet/node-3/data/holdfast.db'));
    stored.edit(['fleet/node-3/node.json'], (text) => JSON.stringify({ ...JSON.parse(text), database }));
    await stored.start(['accounts', ...NODES]);
  });

  test('every node keeps the stored count of wrong guesses, and continues counting from it', async () => {
    const nodes = NODES.map((node) => ({ node, tried: 3, cleared: 0, voting: true }));
    expect(await stored.statusOfAll('bob')).toMatchObject({ guessesLeft: 7, locked: false, nodes });
    const wrong = await stored.holdfast('restore bob.backup --to never --home bob --passcode-fd 3', [
      '100004',
    ]);
    expect(wrong).toMatchObject({ code: 3, err: expect.stringContaining('6 guesses are left') });
  });

  test('a locked passcode stays locked', async () => {
    expect(
      (await stored.holdfast('restore carol.backup --to never --home carol --passcode-fd 3', [PASSCODE]))
        .code,
    ).toBe(4);
  });

  test("the CLI's home folder keeps making backups, which the recovery code restores", async () => {
    await stored.succeeds('backup files --to alice.next --home alice');
    await stored.restores('alice.next --home alice --recovery-code-fd 3', stored.read('alice.code'));
  });

  if (isSince(version, '0.3') && isTestedInDepth(version))
    test('the replacement of node-3 counts as finished, by the nodes’ metrics or by exported share copies', async () => {
      const entry = parseEntry(stored.read('fleet/fleet-entry.json'));
      const { succession } = successionIn(entry, stored.read('fleet/node-3.succession.json'));
      const metrics = [`http://127.0.0.1:${JSON.parse(stored.read('fleet/node-2/node.json')).metrics.port}`];
      await expect.poll(() => whyMaybeUnfinished(succession, { metrics })).toBeUndefined();

      const byCopiesOf = async (site: string): Promise<string | undefined> => {
        await stored.succeeds(
          `node export-copies --config fleet/node-2/node.json --site ${site} --out ${site}.jsonl`,
        );
        return whyMaybeUnfinished(succession, { metrics: [], copies: stored.path(`${site}.jsonl`) });
      };
      expect(await byCopiesOf('node-3')).toBeUndefined();
      expect(await byCopiesOf('node-1')).toContain('--metrics');
    });

  if (isSince(version, '0.4'))
    describe('with secrets and contacts', () => {
      test('an app finds all of them', async () => {
        const vault = await storedDevice(stored, 'frank', 'frank-app');
        const got = await vault.recover(PASSCODE);
        assert(got.kind === 'opened', got.kind);
        const secrets = [...(await vault.secrets(got.key))].map(([name, value]) => [name, toHex(value)]);
        const found = { secrets: Object.fromEntries(secrets), contacts: await vault.contacts(got.key) };
        expect(found).toMatchObject(stored.readJson('frank.json'));
      });

      test('the codes of two contacts open the backup on a new device', async () => {
        const codes = stored.read('frank.contacts').split('\n').slice(0, 2).join();
        await stored.succeeds('setup --profile fleet/profile.json --user frank --home helped');
        const recover = () =>
          stored.holdfast('contact recover --home helped --codes-fd 3 --new-passcode-fd 4', [
            codes,
            '830947',
          ]);
        await expect.poll(recover, { timeout: 120_000, interval: 1000 }).toMatchObject({ code: 0 });
        await stored.restores('frank.backup --home helped --passcode-fd 3', '830947');
      });
    });

  test('the passcode opens the backup on a new device, with the shares of nodes 2 and 3 alone', async () => {
    await stored.stop(['node-1']);
    await stored.succeeds('setup --profile fleet/profile.json --user alice --home new');
    await stored.restores('alice.backup --home new --passcode-fd 3', PASSCODE);
  });
}
