/** A node's token whose counters move out of it, through the threads that a node uses. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openToken, type Token } from '../../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../../src/hsm/provisioning/creation.ts';
import { inspectToken } from '../../../../src/hsm/provisioning/inspect.ts';
import { makeSoftHsm } from '../../pkcs11/softhsm.ts';
import { slot, voted } from '../small.ts';

const hsm = makeSoftHsm(['node']);
const tokenConfig = hsm.config('node');
const data = mkdtempSync(join(tmpdir(), 'holdfast-node-token-'));
const outside = { folder: join(data, 'counters'), heal: false };
const within = async (config: Parameters<typeof openToken>[0], use: (token: Token) => Promise<void>) => {
  const token = await openToken({ ...config, workers: 1 });
  await use(token).finally(() => token.close());
};

beforeAll(() => {
  createNodeKeys({ ...tokenConfig, pages: 1 });
});
afterAll(() => {
  hsm.remove();
  rmSync(data, { recursive: true });
});

it('counters keep their values when they move from the token to disk, and the token then needs their folder', async () => {
  await within(tokenConfig, async ({ counters }) => void (await counters.commit(slot(1), voted(1))));
  await within({ ...tokenConfig, outside }, async ({ counters }) => {
    expect(await counters.read(slot(1))).toEqual(voted(1));
    await Promise.all([1, 2, 3].map((n) => counters.commit(slot(n), voted(2))));
    expect(counters).toMatchObject({ slots: 3, quarantined: false });
  });
  expect(inspectToken(tokenConfig).counters).toMatchObject({ found: { pages: 0, slots: 3 } });
  await expect(openToken(tokenConfig)).rejects.toMatchObject({
    code: 'configuration',
    message: expect.stringContaining('countersDir'),
  });
  await within({ ...tokenConfig, outside }, async ({ counters }) =>
    expect(await counters.read(slot(3))).toEqual(voted(2)),
  );
});

it('damaged counters make only their own slots unusable, not the whole token', async () => {
  const database = new DatabaseSync(join(outside.folder, 'counters.sqlite'));
  database.exec('UPDATE nodes SET node = zeroblob(41)');
  database.close();
  await within({ ...tokenConfig, outside }, async (token) => {
    const refused = { code: 'token-unsuitable', message: expect.stringContaining('docs/troubleshooting.md') };
    await expect(token.counters.read(slot(1))).rejects.toMatchObject(refused);
    await expect(token.counters.commit(slot(1), voted(3))).rejects.toMatchObject(refused);
    expect(token.state).toBe('up');
    expect(await token.sign(new Uint8Array(3))).toHaveLength(64);
  });
});
