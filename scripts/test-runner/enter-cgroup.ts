/** A setup file of vitest: moves the worker into the cgroup of its test file. */
import { relative } from 'node:path';
import { expect } from 'vitest';
import { enterCgroup } from './cgroups.ts';
import { readRunSettings } from './run-settings.ts';
import { ROOT } from './suites.ts';

const cgroup = readRunSettings()?.cgroup;
if (cgroup !== undefined) enterCgroup(cgroup, relative(ROOT, expect.getState().testPath ?? ''));
