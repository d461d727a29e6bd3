/**
 * Loaded before a fixture's programs (stored-fleet.ts), so that their machine seems to have stayed on since the fixture
 * was made. Nodes count a waiting time only while the boot id is the same and the steady clock advances too.
 * STORED_BOOT_ID has the boot id of that machine.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { readFileSync } = fs;

fs.readFileSync = ((...args: Parameters<typeof readFileSync>) =>
  args[0] === '/proc/sys/kernel/random/boot_id'
    ? process.env['STORED_BOOT_ID']
    : readFileSync(...args)) as typeof readFileSync;
syncBuiltinESMExports();

// This is far above any uptime, so the wall clock alone decides how much time has passed.
process.hrtime.bigint = () => BigInt(Date.now()) * 1_000_000n;
