/**
 * Tests the age format with the `age` program, the published test vectors, and every way to rearrange a
 * stream of chunks.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { bech32 } from '@scure/base';
import * as vectors from 'cctv-age';
import { afterAll, describe, expect, it } from 'vitest';
import { decrypt, encrypt } from '../../src/backup/format/age.ts';
import { x25519IdentityOf, x25519RecipientOf } from '../../src/backup/format/key.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { all, inPieces } from './streams.ts';

const CHUNK = 65_536;
const SEALED = CHUNK + 16;
const key = new Secret(systemRandom(32));
const recipient = await x25519RecipientOf(key);
const root = mkdtempSync(join(tmpdir(), 'holdfast-payload-'));
const identityFile = join(root, 'key.txt');
writeFileSync(identityFile, x25519IdentityOf(key).reveal());
afterAll(() => rmSync(root, { recursive: true, force: true }));

const seal = (plain: Uint8Array, size = 100_000) => all(encrypt(recipient, inPieces(plain, size)));
const open = (sealed: Uint8Array, size = 100_000) => all(decrypt(key, inPieces(sealed, size)));

/** Lengths around the limits of chunks. */
const lengths = [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 2 * CHUNK + 7, 5 * CHUNK + 12_345];

describe('a payload', () => {
  it.each(lengths)('of %i bytes can be read by age, and we can read one that age wrote', async (length) => {
    const plain = Buffer.from(systemRandom(Math.min(length, 60_000)));
    const whole = Buffer.alloc(length, plain.length === 0 ? 0 : plain);
    const theirs = spawnSync('age', ['-r', recipient], { input: whole, maxBuffer: 1 << 24 }).stdout;
    expect((await open(theirs)).equals(whole)).toBe(true);
    const ours = await seal(whole);
    expect(ours.length).toBe(theirs.length);
    const opened = spawnSync('age', ['-d', '-i', identityFile], { input: ours, maxBuffer: 1 << 24 });
    expect(opened.stderr.toString()).toBe('');
    expect(opened.stdout.equals(whole)).toBe(true);
  });

  it.each([1, 7, 511, CHUNK, SEALED, 1 << 20])(
    'is the same however the input is divided: pieces of %i',
    async (size) => {
      const length = size < 8 ? 3_000 : 4 * CHUNK + 3;
      const plain = Buffer.alloc(length, 'abcdefg');
      expect((await open(await seal(plain, size), size)).equals(plain)).toBe(true);
    },
  );

  it('never has the file key or nonce of another one', async () => {
    const plain = Buffer.alloc(10);
    expect((await seal(plain)).subarray(-26)).not.toEqual((await seal(plain)).subarray(-26));
  });
});

describe('a payload is refused if it is', async () => {
  const sealed = await seal(Buffer.alloc(3 * CHUNK + 100, 'x'));
  const body = sealed.length - (3 * SEALED + 116);
  const head = sealed.subarray(0, body);
  const chunk = (i: number) => sealed.subarray(body + i * SEALED, body + (i + 1) * SEALED);
  const full = await seal(Buffer.alloc(2 * CHUNK, 'x'));
  const flipped = (at: number) => Buffer.from(sealed.map((byte, i) => (i === at ? byte ^ 1 : byte)));

  it.each<[string, Uint8Array]>([
    ['empty', new Uint8Array(0)],
    ['not an age file', Buffer.alloc(70_000, 'a')],
    ['truncated in the header', sealed.subarray(0, 50)],
    ['truncated in the nonce', sealed.subarray(0, body - 3)],
    ['truncated before the first chunk', head],
    ['truncated in a chunk', sealed.subarray(0, body + SEALED + 9)],
    ['truncated between chunks', sealed.subarray(0, body + 2 * SEALED)],
    ['truncated in the last tag', sealed.subarray(0, -1)],
    ['less than a tag at the end', sealed.subarray(0, body + SEALED + 5)],
    ['chunks exchanged', Buffer.concat([head, chunk(1), chunk(0), chunk(2), chunk(3)])],
    ['a chunk left out', Buffer.concat([head, chunk(0), chunk(2), chunk(3)])],
    ['a chunk twice', Buffer.concat([head, chunk(0), chunk(0), chunk(1), chunk(2), chunk(3)])],
    ['the last chunk first', Buffer.concat([head, chunk(3)])],
    ['a byte after the end', Buffer.concat([sealed, Buffer.alloc(1)])],
    ['a second payload after the end', Buffer.concat([sealed, chunk(0), chunk(3)])],
    ['a full last chunk removed', full.subarray(0, -SEALED)],
    ['a byte after a full last chunk', Buffer.concat([full, Buffer.alloc(1)])],
    ['a changed recipient', flipped(40)],
    ['a changed nonce', flipped(body - 1)],
    ['a changed first chunk', flipped(body)],
    ['a changed last tag', flipped(sealed.length - 1)],
  ])('%s', async (_, bytes) => {
    await expect(open(bytes)).rejects.toMatchObject({ code: 'malformed' });
  });

  it('for another key', async () => {
    await expect(all(decrypt(new Secret(systemRandom(32)), inPieces(sealed, 1000)))).rejects.toMatchObject({
      code: 'malformed',
    });
  });
});

/**
 * C2SP CCTV "age": what every implementation must open and refuse. Only those with one identity, hybrid or
 * X25519, and without armor concern us.
 */
describe('the published test vectors', () => {
  const ours = Object.entries(vectors).flatMap(([name, bytes]) => {
    const text = Buffer.from(bytes);
    const end = text.indexOf('\n\n');
    const fields = text
      .toString('utf8', 0, end)
      .split('\n')
      .map((line) => line.split(': ') as [string, string]);
    const valuesOf = (field: string) => fields.filter(([key]) => key === field).map(([, value]) => value);
    const [identity] = valuesOf('identity');
    const foreign =
      valuesOf('armored').length > 0 ||
      valuesOf('passphrase').length > 0 ||
      valuesOf('identity').length !== 1;
    if (foreign || !identity?.startsWith('AGE-SECRET-KEY-')) return [];
    const raw = text.subarray(end + 2);
    const file = valuesOf('compressed')[0] === 'zlib' ? inflateSync(raw) : raw;
    return [{ name, expected: valuesOf('expect')[0], payload: valuesOf('payload')[0], identity, file }];
  });

  it('exist', () => {
    expect(ours.filter(({ expected }) => expected === 'success').length).toBeGreaterThan(5);
    expect(ours.filter(({ expected }) => expected === 'payload failure').length).toBeGreaterThan(10);
  });

  it.each(ours)('pass: $name: $expected', async ({ expected, payload, identity, file }) => {
    const opening = all(decrypt(new Secret(bech32.decodeToBytes(identity).bytes), inPieces(file, 10_000)));
    if (expected === 'success')
      expect(
        createHash('sha256')
          .update(await opening)
          .digest('hex'),
      ).toBe(payload);
    else await expect(opening).rejects.toMatchObject({ code: 'malformed' });
  });
});
