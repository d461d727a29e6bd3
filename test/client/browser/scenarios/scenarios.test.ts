/** Runs scenarios of test/client/backups again, with their phones in Chromium. */
import '../../fast-crypto.ts';
import { afterAll, describe, vi } from 'vitest';
import { quit } from './driver.ts';

vi.mock('../../backups/phone.ts', async () => ({ Phone: (await import('./browser-phone.ts')).BrowserPhone }));
vi.mock('vitest', async (original) => {
  const vitest = await original<typeof import('vitest')>();
  const { onlyPortable } = await import('./portable.ts');
  return { ...vitest, ...onlyPortable(vitest) };
});

afterAll(quit);

const FILES = ['restore', 'replaced-data', 'vanished', 'year'];

describe.each(FILES)('%s', async (name) => {
  await import(`../../backups/${name}.test.ts`);
});
