import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { MAIN } from '../../cli/holdfast.ts';
import { startStore, storeInstalled } from '../s3/object-store.ts';

const place = mkdtempSync(join(tmpdir(), 'holdfast-schedule-'));
afterAll(() => rmSync(place, { recursive: true }));

/** Run the CLI as a user does after `ln -s RELEASE current`. */
const options = {
  encoding: 'utf8',
  env: { ...process.env, XDG_CONFIG_HOME: join(place, 'config'), SQLITE_TMPDIR: place },
  stdio: 'pipe',
} as const;
const run = (program: string, args: readonly string[]) => execFileSync(program, args, options);

test('scheduled backups run the currently installed release, and stop when the person cancels them', () => {
  const [current, folder, target] = ['current', 'documents', 'disk'].map((name) => join(place, name)) as [
    string,
    string,
    string,
  ];
  symlinkSync(join(import.meta.dirname, '../../..'), current);
  mkdirSync(folder);
  writeFileSync(join(folder, 'a letter'), 'Dear Bob');
  const command = join(current, 'bin/holdfast');
  const home = ['--home', relative(process.cwd(), join(place, 'home'))];
  const where = [folder, '--to', target, ...home, '--key64'];
  run(command, ['key64', 'generate', ...home]);
  run(command, ['backup', ...where]);
  // A scheduled backup cannot ask whether it may store another folder at this target.
  const photos = spawnSync(command, ['schedule', place, ...where.slice(1)], options);
  expect(photos.stderr).toContain('make the first backup of this folder by hand');

  const keyless = spawnSync(command, ['schedule', ...where.slice(0, -1)], options);
  expect(keyless).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/nothing was scheduled.*pass --key64/s),
  });
  expect(existsSync(join(place, 'config'))).toBe(false);

  const { files } = JSON.parse(run(command, ['schedule', ...where, '--json'])) as {
    files: readonly string[];
  };
  const [, words = ''] =
    files
      .map((file) => /^ExecStart=(.*)$/m.exec(readFileSync(file, 'utf8')))
      .find((found) => found !== null) ?? [];
  const [program = '', ...args] = JSON.parse(`[${words.replaceAll('" "', '", "')}]`) as readonly string[];
  expect(program, 'the link, which an upgrade leads elsewhere').toBe(command);
  expect(args, 'a rule that nobody chose').not.toContain('--keep');
  const saved = args[args.indexOf('--environment') + 1] ?? '';
  expect(JSON.parse(readFileSync(saved, 'utf8')), "the shell's settings").toMatchObject({
    SQLITE_TMPDIR: place,
  });
  expect(statSync(saved).mode & 0o077).toBe(0);
  execFileSync(program, args, { ...options, cwd: '/' });
  expect(readdirSync(target)).toHaveLength(2);

  const status = () => spawnSync(command, ['status', ...home], options).stdout;
  expect(status()).toMatch(/^Last backup of .*documents.* ago\.(?!.*SHOULD)/m);
  const file = join(place, 'home', 'backups.json');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(/"(atMs|sinceMs)": \d+/g, `"$1": ${Date.now() - 3 * 86_400_000}`),
  );
  expect(status()).toMatch(/IT SHOULD RUN daily.*journalctl/);

  run(command, ['schedule', ...where, '--remove']);
  expect(files.map((file) => readdirSync(join(file, '..')))).toEqual([[], []]);
  expect(existsSync(saved)).toBe(false);
});

test.skipIf(!storeInstalled)(
  "a scheduled backup to S3 gets the shell's S3 settings, and `schedule` keeps the earlier job if it cannot write to the store",
  async () => {
    await using store = await startStore();
    await store.request('PUT', '/locking', { 'x-amz-bucket-object-lock-enabled': 'true' });
    const [folder, settings] = [join(place, 'notes'), join(place, 'config-s3')];
    mkdirSync(folder);
    const holdfast = (args: readonly string[], changed: object = {}) =>
      spawnSync(process.execPath, [MAIN, ...args, '--json', '--home', join(place, 'home-s3')], {
        ...options,
        env: { ...options.env, ...store.environment, XDG_CONFIG_HOME: settings, ...changed },
      });
    const where = [folder, '--to', 's3://locking/me', '--key64', '--lock', '1'];
    holdfast(['key64', 'generate']);
    holdfast(['backup', ...where]);
    const scheduled = holdfast(['schedule', ...where]);
    expect(scheduled.status, scheduled.stderr).toBe(0);
    expect(holdfast(['schedule', ...where], { AWS_SECRET_ACCESS_KEY: 'wrong' }).stderr).toContain(
      'nothing was scheduled',
    );
    expect(holdfast(['schedule', ...where], { AWS_SESSION_TOKEN: 'expires' }).stderr).toContain('expire');

    const unit = readFileSync((JSON.parse(scheduled.stdout) as { files: [string] }).files[0], 'utf8');
    expect(unit).not.toContain(store.settings.secretAccessKey.reveal());
    const job = /^ExecStart=(.*)$/m.exec(unit)?.[1] ?? '';
    const env = { HOME: place, PATH: '/usr/bin:/bin', AWS_EC2_METADATA_DISABLED: 'true' };
    expect(execFileSync('sh', ['-c', job], { ...options, env })).toContain('Backed up');
  },
  300_000,
);
