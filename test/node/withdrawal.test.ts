/** When real cores vote to withdraw a spare, and what they do afterwards. The tests build on each other. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { KnownWithdrawals } from '../../src/node/core/fleet/withdrawals.ts';
import { withdrawalsFile } from '../../src/node/core/fleet/withdrawals-file.ts';
import { copiesTask } from '../../src/node/core/tasks/copies.ts';
import { Pacer } from '../../src/node/core/tasks/pacer.ts';
import { RepairProgress } from '../../src/node/core/tasks/repair-progress.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { copiesIn } from '../../src/protocol/quorum/copies.ts';
import { encodeMessage } from '../../src/protocol/statements/message.ts';
import type { Signed } from '../../src/protocol/statements/signed.ts';
import type { TestFleet } from './fleet.ts';
import { Person } from './person.ts';
import { newPair } from './server/http/fleet.ts';
import { SparedFleet } from './snapshot/spared-fleet.ts';

const PATIENT = { timeout: 60_000 };
let spared: SparedFleet;
let at: TestFleet;
let request: Signed;

beforeAll(async () => {
  spared = await SparedFleet.make();
  at = spared.first;
  const { identityKey, sealingKey } = spared.tokens[0]![1]!;
  const bytes = encodeMessage('node/withdrawal', {
    ...{ fleet: at.fleet.id, signer: at.idOf(0), site: at.idOf(0), ordinal: 1, spareIncarnation: 1 },
    ...{ identityKey, sealingKey, replacement: newPair().publicKey },
  });
  request = { bytes, signature: await at.token(0).sign(bytes) };
});
afterAll(() => at?.close());

test('a core votes to withdraw a spare HSM token only after it has heard from the other nodes since its start', async () => {
  const file = withdrawalsFile(join(at.state.folder, 'withdrawals'), expect.unreachable);
  const withdrawals = new KnownWithdrawals(at.fleet, fastVerify(), file);
  at.partsOf = async () => ({ withdrawals, tokenClass: 'device' });
  await at.stop(2);
  at.cut(2);
  await at.start(2);
  await expect(at.core(2).voteWithdrawal(request)).rejects.toMatchObject({ code: 'no-quorum' });
  at.join(2);
  await expect.poll(() => at.core(2).voteWithdrawal(request), PATIENT).toBeDefined();
});

// The cores of one process share what they know of withdrawals.
test('a core makes no share copies for its withdrawn spare, even if its succession file still names that spare', async () => {
  spared.copying.add(0).add(1);
  const copiersOf = async ({ slot }: Person) =>
    copiesIn((await at.store(0).load(slot))?.copies).map(({ node }) => node);
  const people = [await Person.of(at, 'ada'), await Person.of(at, 'bob')];
  for (const person of people) {
    await person.deposit('271828', new Uint8Array(32).fill(7));
    await expect.poll(() => copiersOf(person), PATIENT).toContain(at.idOf(1));
  }
  expect(await copiersOf(people[0]!)).toEqual([at.idOf(1)]);
});

test('withdrawing a spare stops the copying of shares to it, even in the middle of a page', async () => {
  const [self, keys] = [at.idOf(2), spared.tokens[2]![1]!];
  const spare = { signer: self, incarnation: 0, spareSealingKey: keys.sealingKey, withdrawals: 0 };
  const parts = { fleet: at.fleet, self, store: at.store(0), spare: () => spare, logEvent: () => undefined };
  // Both records lack this site's copy, and the task loads a record only to copy its share.
  const load = vi.fn(async () => at.fleet.successors.noteWithdrawn(self, { ...keys, spareIncarnation: 1 }));
  const turn = copiesTask(parts as never, { load, lostShares: new Map() } as never, {
    intervalMs: 1,
    pacer: new Pacer({ requests: () => 0 }),
    progress: new RepairProgress('copies', parts),
  });
  await turn(new AbortController().signal);
  expect(load).toHaveBeenCalledOnce();
});
