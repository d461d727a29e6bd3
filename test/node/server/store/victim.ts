/** Saves records until kill.test.ts kills it, and prints what was acknowledged. */

import { openRecords } from '../../../../src/node/core/store/records.ts';
import type { Id } from '../../../../src/protocol/base/bytes.ts';
import { PASSCODE, slotId } from '../../../../src/protocol/registration/slot.ts';
import { openSite, type Site } from './kinds.ts';
import { seenVote, tagOf } from './records.ts';

const [site = '', from = '0'] = process.argv.slice(2);
const store = await openRecords(await openSite(JSON.parse(site) as Site), tagOf('token'), () =>
  process.exit(3),
);
const accounts = Array.from({ length: 8 }, (_, i) => `${i}`.repeat(64) as Id);

async function saveOn(account: Id): Promise<never> {
  const place = { tenant: 'tenant', account, method: PASSCODE };
  const slot = slotId(place);
  for (let n = Number(from); ; n += 1) {
    await store.save(slot, { place, grace: { passedMs: n, noted: { wallMs: n, run: 'run', steadyMs: n } } });
    await store.saw([seenVote(account, BigInt(n))]);
    process.stdout.write(`${account[0]} ${n}\n`);
  }
}

await Promise.all(accounts.map(saveOn));
