import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import type { Id } from '../../../../src/protocol/base/bytes.ts';
import { PASSCODE, slotId } from '../../../../src/protocol/registration/slot.ts';
import { openSite, postgresKind, type Site, sqliteKind } from './kinds.ts';
import { tagOf } from './records.ts';

const kinds = [sqliteKind(), postgresKind()];
afterAll(() => Promise.all(kinds.map((kind) => kind.end())));

/**
 * Runs a process that saves until it is killed. @returns the last acknowledged number for each account digit
 */
async function saveAndKill(site: Site, from: number, afterMs: number): Promise<Map<string, number>> {
  const child = spawn(
    process.execPath,
    [fileURLToPath(new URL('./victim.ts', import.meta.url)), JSON.stringify(site), `${from}`],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await once(child.stdout, 'data');
  await new Promise((resolve) => setTimeout(resolve, afterMs));
  child.kill('SIGKILL');
  await once(child, 'close');
  const acknowledged = new Map<string, number>();
  // The kill cut off whatever follows the last line break.
  for (const line of output.split('\n').slice(0, -1)) {
    const [account = '', n] = line.split(' ');
    acknowledged.set(account, Number(n));
  }
  return acknowledged;
}

test.each(kinds)(
  'invariant 7: a store on $name keeps everything that it acknowledged before a kill',
  async (kind) => {
    const site = await kind.site();
    let from = 1;
    for (const afterMs of [5, 40, 120]) {
      const acknowledged = await saveAndKill(site, from, afterMs);
      expect(acknowledged.size).toBeGreaterThan(0);
      const store = await openRecords(await openSite(site), tagOf('token'), (_, why) => expect.fail(why));
      for (const [digit, n] of acknowledged) {
        const account = digit.repeat(64) as Id;
        const record = await store.load(slotId({ tenant: 'tenant', account, method: PASSCODE }));
        expect(record?.grace?.passedMs).toBeGreaterThanOrEqual(n);
        expect(await store.seen(account)).toBeGreaterThanOrEqual(BigInt(n));
      }
      from = Math.max(...acknowledged.values()) + 2;
      await store.close();
    }
  },
);
