/**
 * `backup` and `restore` are killed at many moments, and ended with Ctrl-C. The previous backup stays intact,
 * and the folder is complete or does not exist. The same command then succeeds, and leftovers do not add up.
 * In a folder, and in a real S3-compatible store.
 */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { restore } from '../../../src/backup/restore/restore.ts';
import { openTarget } from '../../../src/backup/storage/open-target.ts';
import type { Target } from '../../../src/backup/storage/target.ts';
import { listVersions } from '../../../src/backup/storage/versions.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { Device } from '../../cli/person.ts';
import { type ObjectStore, startStore, storeInstalled } from '../s3/object-store.ts';

const BUSY_MS = 600_000;
const KEY = 'b2'.repeat(32);
const LONG = process.env['HOLDFAST_LONG'] === '1';
const ROUNDS = LONG ? 24 : 2;
const FILES = 200;
/** Large enough for an upload in two parts. */
const FILM_BYTES = 66 << 20;

const root = mkdtempSync(join(tmpdir(), 'holdfast-killed-'));
const path = (...parts: string[]) => join(root, ...parts);
const device = new Device(path('home'));
const secrets = { key64: KEY };
/** Two folders that are backed up in turn. The newest backup must always match one of them exactly. */
const VERSIONS = ['monday', 'tuesday'] as const;
const digests = new Map<string, string>();
let store: ObjectStore | undefined;

beforeAll(async () => {
  for (const version of VERSIONS) {
    mkdirSync(path(version, 'letters'), { recursive: true });
    for (let i = 0; i < FILES; i += 1) writeFileSync(path(version, 'letters', `${i}.txt`), `${version} ${i}`);
    // The film sorts before the letters, and is larger than all of them together.
    writeFileSync(path(version, 'film'), Buffer.alloc(FILM_BYTES, systemRandom(65_521)));
    digests.set(version, digestOf(path(version)));
  }
  await device.json(['key64', 'enter'], secrets);
  if (storeInstalled) {
    store = await startStore();
    const { endpoint, accessKeyId, secretAccessKey } = store.settings;
    process.env['AWS_ENDPOINT_URL'] = endpoint.href;
    process.env['AWS_ACCESS_KEY_ID'] = accessKeyId;
    process.env['AWS_SECRET_ACCESS_KEY'] = secretAccessKey.reveal();
    await store.ask('PUT', '/backups');
  }
}, BUSY_MS);
afterAll(async () => {
  await store?.[Symbol.asyncDispose]();
  rmSync(root, { recursive: true, force: true });
});

function digestOf(folder: string): string {
  const hash = createHash('sha256');
  for (const name of (readdirSync(folder, { recursive: true }) as string[]).sort()) {
    const file = join(folder, name);
    hash.update(`${name}\0`).update(statSync(file).isFile() ? readFileSync(file) : '');
  }
  return hash.digest('hex');
}

/** Returns a random number generator (Park and Miller) that gives the same numbers in every run. */
function seeded(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
}

/** Returns a function that becomes true after this many milliseconds. */
function later(ms: number): () => boolean {
  const endMs = performance.now() + ms;
  return () => performance.now() > endMs;
}

/** The running command may rename the file at any moment. */
const partOfFilm = (file: string) => (statSync(file, { throwIfNoEntry: false })?.size ?? 0) / FILM_BYTES;

interface Storage {
  readonly to: string;
  /** How far an unfinished backup is, from 0 to 1. */
  stored(): Promise<number>;
  /** The number of leftovers. */
  litter(): Promise<number>;
}

const inFolder = (): Storage => {
  const partials = () =>
    existsSync(path('usb')) ? readdirSync(path('usb')).filter((name) => name.endsWith('.partial')) : [];
  return {
    to: path('usb'),
    // The backup first removes the leftover of one that was killed.
    async stored() {
      const [partial, other] = partials();
      return partial === undefined || other !== undefined ? 0 : partOfFilm(path('usb', partial));
    },
    litter: async () => partials().length,
  };
};

const inStore = (): Storage => {
  const uploads = async () =>
    [...((await store?.ask('GET', '/backups?uploads')) ?? '').matchAll(/<UploadId>/g)].length;
  let before = 0;
  return {
    to: 's3://backups/me',
    async stored() {
      const now = await uploads();
      // The parts of an upload are not visible, so any upload in progress counts as far enough.
      return now > before ? 1 : 0;
    },
    async litter() {
      before = await uploads();
      return before;
    },
  };
};

/** Restores the newest version, and returns which of the two folders it holds. */
async function versionIn(target: Target): Promise<string | undefined> {
  const back = path('looked-at');
  const [newest] = await listVersions(target);
  await restore(
    { from: newest?.at ?? target, key: new Secret(Buffer.from(KEY, 'hex')) },
    back,
    () => undefined,
  );
  const digest = digestOf(back);
  rmSync(back, { recursive: true });
  return VERSIONS.find((version) => digests.get(version) === digest);
}

const asides = () => readdirSync(root).filter((name) => name.startsWith('.holdfast-restore-'));
const backUp = (version: string, to: string) => [
  'backup',
  path(version),
  '--other-folder',
  '--key64',
  '--to',
  to,
];

function testKillsIn(make: () => Storage, there: boolean): void {
  const place = make();
  const random = seeded(7);

  it.skipIf(!there)(
    'a backup that is killed leaves the previous one, or is complete',
    async () => {
      const beganMs = performance.now();
      await device.json(backUp('monday', place.to));
      const wholeMs = performance.now() - beganMs;
      let stored: string = 'monday';
      let killed = 0;
      for (let i = 0; i < ROUNDS; i += 1) {
        const next = stored === 'monday' ? 'tuesday' : 'monday';
        const before = await place.litter();
        const moment = random();
        const when = i % 2 === 0 ? async () => (await place.stored()) > moment : later(moment * wholeMs);
        const { signal } = await device.stop(backUp(next, place.to), {}, when);
        if (signal !== null) killed += 1;
        const found = await versionIn(openTarget(place.to));
        expect([stored, next]).toContain(found);
        if (signal === null) expect(found).toBe(next);
        stored = found as string;
        // In a folder, each backup removes what the previous one left.
        expect(await place.litter()).toBeLessThanOrEqual(place.to.startsWith('s3:') ? before + 1 : 1);
      }
      expect(killed).toBeGreaterThan(0);
      await device.json(backUp('tuesday', place.to));
      expect(await versionIn(openTarget(place.to))).toBe('tuesday');
      if (!place.to.startsWith('s3:')) expect(await place.litter()).toBe(0);
    },
    BUSY_MS,
  );

  it.skipIf(!there)(
    'a restore that is killed leaves no folder, or a complete one',
    async () => {
      const to = path('back');
      const command = ['restore', place.to, '--to', to];
      const beganMs = performance.now();
      await device.json(command, secrets);
      const wholeMs = performance.now() - beganMs;
      rmSync(to, { recursive: true });
      const unpacked = () => {
        const [aside = '', other] = asides();
        return aside === '' || other !== undefined ? 0 : partOfFilm(path(aside, 'film'));
      };
      for (let i = 0; i < ROUNDS; i += 1) {
        const moment = random();
        const { signal } = await device.stop(
          command,
          secrets,
          i % 2 === 0 ? () => unpacked() > moment : later(moment * wholeMs),
        );
        expect(asides().length).toBeLessThanOrEqual(1);
        if (signal === null) expect(existsSync(to)).toBe(true);
        if (!existsSync(to)) continue;
        expect(digestOf(to)).toBe(digests.get('tuesday'));
        rmSync(to, { recursive: true });
      }
      await device.json(command, secrets);
      expect(digestOf(to)).toBe(digests.get('tuesday'));
      expect(asides()).toEqual([]);
      rmSync(to, { recursive: true });
    },
    BUSY_MS,
  );

  it.skipIf(!there)(
    'a command that is ended with Ctrl-C removes what it began, and says so',
    async () => {
      const before = await place.litter();
      const backed = await device.stop(
        backUp('monday', place.to),
        {},
        async () => (await place.stored()) > 0,
        'SIGINT',
      );
      expect({ ...backed, out: '' }).toMatchObject({
        signal: 'SIGINT',
        err: expect.stringContaining('stopped: nothing is half done'),
      });
      expect(await place.litter()).toBe(before);
      expect(await versionIn(openTarget(place.to))).toBe('tuesday');
      const begun = () => asides().length > 0;
      const restored = await device.stop(
        ['restore', place.to, '--to', path('back')],
        secrets,
        begun,
        'SIGINT',
      );
      expect(restored).toMatchObject({
        signal: 'SIGINT',
        err: expect.stringContaining('stopped: nothing is half done'),
      });
      expect([asides(), existsSync(path('back'))]).toEqual([[], false]);
    },
    BUSY_MS,
  );
}

describe('in a folder,', () => testKillsIn(inFolder, true));
// This suite is in the long run only. backup/target.test.ts covers interrupted uploads in every run.
describe('in an S3-compatible store,', { tags: 'long' }, () => testKillsIn(inStore, storeInstalled));
