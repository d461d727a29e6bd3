/** Checks the retries while another program holds a file. Windows is imitated by its name and its error codes. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { whenUnlocked, whenUnlockedSync } from '../../src/client/platforms/node/short-locks.ts';

it.each([
  ['win32', 'EPERM', true],
  ['win32', 'ENOENT', false],
  ['linux', 'EBUSY', true],
  ['linux', 'EPERM', false],
] as const)(
  'on %s, a file operation that fails with %s is retried: %s',
  async (platform, code, isRetried) => {
    const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
    onTestFinished(() => spy.mockRestore());
    for (const retry of [whenUnlocked, whenUnlockedSync]) {
      let tries = 0;
      const work = () => {
        if (++tries < 3) throw Object.assign(new Error(code), { code });
        return 'done';
      };
      const result = await Promise.resolve()
        .then(() => retry(work))
        .catch((error) => error.code);
      expect(result).toBe(isRetried ? 'done' : code);
    }
  },
);
