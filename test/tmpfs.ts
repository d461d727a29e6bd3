/**
 * Gives the tests of tokens, nodes and fleets their temporary folders in memory, if scripts/test found room
 * there. SoftHSM rewrites a file eleven times for each object, and ext4 flushes it each time. Tests of backups
 * and releases are about real file systems, and stay on the disk.
 */
import { relative } from 'node:path';
import { expect } from 'vitest';

const IN_MEMORY = /^(hsm|node(?!\/release)|operator|transparency|e2e|conformance)\//;

const folder = process.env['HOLDFAST_TMPFS'];
if (folder !== undefined && IN_MEMORY.test(relative(import.meta.dirname, expect.getState().testPath ?? '')))
  process.env['TMPDIR'] = folder;
