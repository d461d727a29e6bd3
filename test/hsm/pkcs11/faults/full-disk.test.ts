/**
 * The disk under a real SoftHSM takes no writes, or only the start of each file. A limit on the size of a
 * process's files has that effect without a mount: SoftHSM leaves empty or short files, and reports success.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { openToken } from '../../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../../src/hsm/provisioning/creation.ts';
import { modulePidOf } from '../../../children.ts';
import { slot, voted } from '../../counters/small.ts';
import { makeSoftHsm } from '../softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = { ...hsm.config('node'), workers: 1, deadlineMs: 120_000 };
const soon = { timeout: 120_000, interval: 20 };
/** A later process of the module inherits the limit. */
function limitFiles(bytes: number | 'unlimited'): void {
  for (const pid of [process.pid, modulePidOf()])
    if (pid !== undefined) execFileSync('prlimit', [`--pid=${pid}`, `--fsize=${bytes}:`]);
}
const slots = Array.from({ length: 120 }, (_, n) => slot(n));
let count = 0;

beforeAll(() => void createNodeKeys({ ...config, pages: 1 }));
afterEach(() => limitFiles('unlimited'));
afterAll(() => hsm.remove());

it.each([
  ['in the token', {}, [0, 4096]],
  ['on the disk', { outside: { folder: join(hsm.folder, 'counters'), heal: false } }, [0]],
])(
  'nothing is acknowledged while the disk is full, and the token comes back by itself: counters %s',
  async (_, where, limits) => {
    const token = await openToken({ ...config, ...where });
    // One batch makes an object of more than 4,096 bytes.
    const commitAll = () => Promise.all(slots.map((one) => token.counters.commit(one, voted(count))));
    for (const bytes of limits) {
      count += 1;
      limitFiles(bytes);
      await expect(commitAll()).rejects.toMatchObject({ code: 'token-unavailable' });
      await vi.waitFor(() => expect(token).toMatchObject({ state: 'away', isDiskFull: true }), soon);
      limitFiles('unlimited');
      await vi.waitFor(() => expect(token).toMatchObject({ state: 'up', isDiskFull: false }), soon);
      await commitAll();
    }
    await token.close();
    limitFiles(0);
    // A login would leave token.object empty, and every key with it.
    await expect(openToken({ ...config, ...where })).rejects.toMatchObject({ code: 'disk-full' });
    limitFiles('unlimited');
    const again = await openToken({ ...config, ...where });
    expect([await again.counters.read(slot(119)), again.counters.quarantined]).toEqual([voted(count), false]);
    await again.close();
  },
);
