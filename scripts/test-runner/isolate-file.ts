/** A setup file of vitest: gives each test file its own temporary folder and cgroup. */
import { chmodSync, mkdirSync } from 'node:fs';
import { relative } from 'node:path';
import { expect } from 'vitest';
import { enterCgroup } from './cgroups.ts';
import { ROOT } from './root.ts';
import { readRunSettings, temporaryFolderOf } from './run-settings.ts';

const settings = readRunSettings();
if (settings !== undefined) {
  const file = relative(ROOT, expect.getState().testPath ?? '');
  const folder = temporaryFolderOf(settings, file);
  mkdirSync(folder, { recursive: true });
  // Some tests run programs as other users.
  chmodSync(folder, 0o1777);
  process.env['TMPDIR'] = folder;
  if (settings.cgroup !== undefined) enterCgroup(settings.cgroup, file);
}
