/**
 * A token that disappears is an expected state. One that comes back older, or gets a second owner, is not.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { makeSoftHsm, PIN, SOFTHSM } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = { ...hsm.config('node'), deadlineMs: 2000 };
const slot = toHex(createHash('sha256').update('slot').digest()) as Id;
const opened: Token[] = [];
const open = async (): Promise<Token> => {
  const token = await openToken(config);
  opened.push(token);
  return token;
};
let voted = 0;
const vote = (token: Token) => {
  voted += 1;
  return token.counters.commit(slot, { ...NEW_COUNTERS, voted });
};

beforeAll(() => {
  createNodeKeys({ ...config, pages: 4 });
});
afterEach(async () => {
  for (const token of opened.splice(0)) await token.close();
});
afterAll(() => hsm.remove());

async function until(what: () => boolean): Promise<void> {
  while (!what()) await new Promise((resolve) => setTimeout(resolve, 20));
}

describe('a token that disappears', () => {
  it('fails calls while it is unavailable, and works again with all its counts when it is back', async () => {
    const token = await open();
    const { foundSequence } = token.counters;
    const before = await vote(token);
    const folder = hsm.tokenFolder();
    const away = join(hsm.folder, 'away');
    renameSync(folder, away);
    await expect(token.counters.commit(slot, { ...NEW_COUNTERS, voted: voted + 1 })).rejects.toMatchObject({
      code: 'token-unavailable',
    });
    await expect(token.sign(new Uint8Array(1))).rejects.toMatchObject({ code: 'token-unavailable' });
    expect(token.state).toBe('away');
    renameSync(away, folder);
    await until(() => token.state === 'up');
    expect(await token.counters.read(slot)).toEqual({ ...NEW_COUNTERS, voted });
    expect(await token.sign(new Uint8Array(1))).toHaveLength(64);
    // A new start of the same token, after this process saw it disappear. What it found at its own start
    // stays.
    expect(token.counters.sequence >> 32n).toBe((before >> 32n) + 1n);
    expect(token.counters.foundSequence).toBe(foundSequence);
    expect(await vote(token)).toBe(token.counters.sequence);
  });

  it('is not used again if it comes back with older counters', async () => {
    const token = await open();
    const folder = hsm.tokenFolder();
    const older = join(hsm.folder, 'older');
    const newer = join(hsm.folder, 'newer');
    cpSync(folder, older, { recursive: true });
    await vote(token);
    renameSync(folder, newer);
    await expect(vote(token)).rejects.toMatchObject({ code: 'token-unavailable' });
    renameSync(older, folder);
    await until(() => token.state !== 'away');
    expect(token.state).toBe('dead');
    await expect(token.counters.read(slot)).rejects.toThrow(/older counters than this process has seen/);
    rmSync(folder, { recursive: true });
    renameSync(newer, folder);
  });
});

describe('an HSM token that a second process opens', () => {
  it('works only for the second process: the first one fails its next commit, and stops permanently', async () => {
    const first = await open();
    await vote(first);
    const second = await open();
    await expect(first.counters.commit(slot, { ...NEW_COUNTERS, voted: voted + 1 })).rejects.toMatchObject({
      code: 'alarm',
    });
    expect(first.state).toBe('dead');
    await first.died;
    expect(await second.counters.read(slot)).toEqual({ ...NEW_COUNTERS, voted });
    expect(await vote(second)).toBe(second.counters.sequence);
  });
});

describe('an unsuitable token', () => {
  it('is refused at start with a specific error', async () => {
    await expect(openToken({ ...config, label: 'nobody' })).rejects.toMatchObject({
      code: 'token-unavailable',
    });
    await expect(openToken({ ...config, profile: 'nobody' })).rejects.toMatchObject({
      code: 'configuration',
    });
    await expect(openToken({ ...config, pin: new Secret('000000') })).rejects.toMatchObject({
      code: 'pin-refused',
    });
    await expect(openToken({ ...config, module: '/nowhere.so' })).rejects.toMatchObject({
      code: 'configuration',
    });
  });
});

// The last test: from here on the token has another PIN.
it('a token that refuses its PIN after an outage gets no second login attempt, because that would lock it', async () => {
  const token = await open();
  const folder = hsm.tokenFolder();
  const aside = join(hsm.folder, 'aside');
  mkdirSync(aside);
  const conf = join(hsm.folder, 'aside.conf');
  writeFileSync(conf, `directories.tokendir = ${aside}\nobjectstore.backend = file\n`);
  renameSync(folder, join(aside, 'token'));
  await expect(vote(token)).rejects.toMatchObject({ code: 'token-unavailable' });
  const change = ['--module', SOFTHSM, '--login', '--pin', PIN, '--change-pin', '--new-pin', '654321'];
  execFileSync('pkcs11-tool', change, { env: { ...process.env, SOFTHSM2_CONF: conf }, stdio: 'pipe' });
  renameSync(join(aside, 'token'), folder);
  await until(() => token.state !== 'away');
  expect(token.state).toBe('dead');
  await expect(token.counters.read(slot)).rejects.toMatchObject({
    message: expect.stringContaining('refused its PIN'),
  });
});
