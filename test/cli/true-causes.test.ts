/** Tests that errors name the real cause of a mistake that is hard to see, such as an invisible character. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { backUpWithKey64, enterKey64 } from '../../src/backup/device/account/key64.ts';
import { DeviceHome } from '../../src/backup/device/home.ts';
import { readDeployment } from '../../src/operator/deployment/file/read.ts';
import { parsePublishedProfile } from '../../src/platform/files/profile.ts';
import { spreadViolation } from '../../src/protocol/trust/spread.ts';
import { holdfast, MAIN, ran } from './holdfast.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-causes-'));
afterAll(() => rmSync(root, { recursive: true }));

const SPACES = ['\u00a0', '\u202f', '\u3000', '\u200b'];

it.for([' ', '\t', ...SPACES].flatMap((space) => [`${space}acme`, `acme${space}`]))(
  'a profile with the tenant %j is rejected',
  (tenant) => {
    const profile = {
      entryFile: 'entry',
      accounts: 'https://accounts.example',
      tenant,
      allowSimulated: false,
    };
    expect(() => parsePublishedProfile(JSON.stringify(profile), 'profile.json')).toThrow('a space around it');
  },
);

it.for(SPACES.flatMap((space) => [`level:${space}pinned`, `${space}${space}level: pinned`]))(
  'the error for a deployment file names the faulty line %j',
  (line) => {
    writeFileSync(join(root, 'holdfast.yaml'), `# a\u00a0comment\nname: a\n${line}\nsites: []\n`);
    expect(() => readDeployment(join(root, 'holdfast.yaml'))).toThrow(':3: this line has a no-break');
  },
);

it.for(['zürich', 'ZURICH', 'Zu\u0308rich', 'Zürich ', 'Zü-rich'])(
  '`spreadViolation` treats %j as the same region as Zürich',
  (other) => {
    const sites = ['Zürich', other, 'Oslo'].map((region) => ({ region, operator: region }));
    expect(spreadViolation(sites, 2, 'regions')).toMatchObject({ evidence: { region: 'Zürich' } });
  },
);

it('a backup warns if an earlier one is dated in the future', async () => {
  const home = new DeviceHome(join(root, 'home'));
  await enterKey64(home, async () => 'a1'.repeat(32));
  mkdirSync(join(root, 'folder'));
  const log = vi.fn();
  const backUp = () =>
    backUpWithKey64(home, join(root, 'folder'), join(root, 'usb'), { log, bytes: () => undefined });
  vi.setSystemTime(Date.now() + 3650 * 86_400_000);
  await backUp().finally(() => vi.useRealTimers());
  expect(log).not.toHaveBeenCalledWith(expect.stringContaining('clock'));
  await backUp();
  expect(log).toHaveBeenCalledWith(expect.stringContaining('the clock was wrong'));
});

it('a file name in Latin-1 from shell completion is understood, or the error names its encoding', async () => {
  const at = (name: string) => join(root, 'latin', name);
  await enterKey64(new DeviceHome(at('home')), async () => 'a1'.repeat(32));
  const shell = (line: string) =>
    ran('bash', [
      '-c',
      `cd "$2" && h() { "$0" "${MAIN}" "$@" --home home --key64-fd 3 3<<<${'a1'.repeat(32)}; } && ${line}`,
      process.execPath,
      '',
      at(''),
    ]);
  const made = await shell(
    `mkdir in && touch in/$'caf\\xe9' in/$'th\\xe9' in/plain && "$0" "${MAIN}" backup in --to usb --home home --key64 --exclude $'th\\xe9'`,
  );
  expect(made).toMatchObject({ code: 0, out: expect.stringContaining('2 files') });
  expect(await shell(`h restore usb --only $'caf\\xe9' --to out >&2 && LC_ALL=C ls -b out`)).toMatchObject({
    out: 'caf\\351\n',
  });
  expect((await shell(`h restore usb --to $'s\\xfcd'`)).err).toContain('s\\xfcd is not UTF-8');
});

it('without a development fleet, the error of `operator shares` names --metrics', async () => {
  const { code, err } = await holdfast('operator', 'shares', '--dir', '/nonexistent');
  expect([code, err]).toEqual([1, expect.stringContaining('--metrics http')]);
});
