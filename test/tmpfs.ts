/**
 * Gives the tests of tokens, nodes, fleets and packages their temporary folders in memory, if scripts/test found room
 * there. SoftHSM rewrites a file eleven times for each object, and ext4 flushes it each time. Tests of backups
 * and releases are about real file systems, and stay on the disk.
 */
import { relative } from 'node:path';
import { expect } from 'vitest';

const IN_MEMORY = /^(hsm|node|operator|transparency|e2e|conformance|packages)\//;
/** scripts/opencryptoki gives its programs an empty /dev/shm, and the disks of appliances are large. */
const ON_DISK = /^node\/release\/|modules\.test\.ts$|^e2e\/appliance/;

const folder = process.env['HOLDFAST_TMPFS'];
const file = relative(import.meta.dirname, expect.getState().testPath ?? '');
if (folder !== undefined && IN_MEMORY.test(file) && !ON_DISK.test(file)) process.env['TMPDIR'] = folder;
