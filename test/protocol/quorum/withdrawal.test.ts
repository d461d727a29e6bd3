/** What a certificate that withdraws a spare proves, and whom it binds (docs/spec/spares.md). */
import { withoutSuccessors } from '../../../src/protocol/fleet/fleet.ts';
import '../../client/fast-signatures.ts';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { memoryPendingStore } from '../../../src/client/vault/device-state/pending-store.ts';
import { keepSpares } from '../../../src/client/vault/device-state/seen-spares.ts';
import { certifySpare, requestWithdrawal } from '../../../src/hsm/provisioning/certify-spare.ts';
import { OwnSuccession } from '../../../src/node/core/fleet/incarnation.ts';
import { KnownWithdrawals } from '../../../src/node/core/fleet/withdrawals.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import {
  encodeSuccession,
  parseSuccession,
  type Succession,
  successionFileName,
} from '../../../src/protocol/codec/succession.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import type { Fleet } from '../../../src/protocol/fleet/fleet.ts';
import { verifyNodeStatement } from '../../../src/protocol/quorum/certificate.ts';
import { selectCopies } from '../../../src/protocol/quorum/copies.ts';
import { acceptWithdrawal, requireNoTakeover } from '../../../src/protocol/quorum/member/withdrawal.ts';
import type { Member } from '../../../src/protocol/quorum/requests.ts';
import { epochOf, startsId } from '../../../src/protocol/quorum/rollback-evidence.ts';
import {
  mergeWithdrawals,
  readWithdrawal,
  type WithdrawalVotes,
} from '../../../src/protocol/quorum/withdrawal.ts';
import { verifyP256 as verify } from '../../../src/protocol/registration/unlock.ts';
import { followChain } from '../../../src/protocol/statements/chain.ts';
import { encodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, tryVerify } from '../../../src/protocol/statements/signed.ts';
import { newFleet, newPair, signWith } from '../../node/server/http/fleet.ts';
import { SPARE_TOKEN, successorsOf } from '../../node/server/http/successors.ts';

const { fleet: made, nodes } = newFleet();
const site = made.nodes[0]!;
const { succession, tokens } = await successorsOf(made, nodes[0]!, 1);
const own = { sign: tokens[0]!.sign, sealing: 'x963' } as const;
const newSpare = () => ({
  identityKey: newPair().publicKey,
  sealingKey: newPair().publicKey,
  token: SPARE_TOKEN,
});

async function voteOf(node: number, request: Signed, changes = {}): Promise<Signed> {
  const { id, identity } = nodes[node]!;
  const bytes = encodeMessage('node/withdrawal', { ...readWithdrawal([request]), signer: id, ...changes });
  return { bytes, signature: await signWith(identity.privateKey)(bytes) };
}

async function replaced(before: Succession): Promise<Succession> {
  const spare = newSpare();
  const request = await requestWithdrawal(before, own.sign, spare.identityKey);
  return certifySpare(before, own, spare, [request, await voteOf(1, request)]);
}

/** By the number of withdrawals. */
const files = [succession];
for (const i of [0, 1, 2]) files.push(await replaced(files[i]!));
const certificates = files[3]!.withdrawn.map(({ votes }) => votes);
const request = certificates[0]![0]!;
const spares = files.map(({ incarnations }) => incarnations[1]!);
const followed = (fleet: Fleet): number[] =>
  spares.flatMap(({ chain }, i) => (tryVerify(() => followChain(fleet, site, chain, verify)) ? i : []));

test('the latest certificate that withdraws a spare HSM token wins in any order of arrival, and pinning an earlier spare does not undo it', () =>
  fc.assert(
    fc.property(fc.array(fc.nat(2), { minLength: 1, maxLength: 6 }), (order) => {
      const fleet = withoutSuccessors(made);
      fleet.successors.pin(site.id, [spares[0]!.identityKey]);
      mergeWithdrawals(
        fleet,
        verify,
        order.map((i) => certificates[i]!),
      );
      for (const i of order) fleet.successors.pin(site.id, [spares[i]!.identityKey]);
      expect(followed(fleet)).toEqual([Math.max(...order) + 1]);
    }),
    { numRuns: 30 },
  ));

test.for(['signed', 'pinned'])(
  'a spare HSM token cannot be withdrawn once it is known to have taken over (evidence: %s)',
  async (how) => {
    const fleet = withoutSuccessors(made);
    if (how === 'pinned') fleet.successors.pin(site.id, [spares[0]!.identityKey], 1);
    else
      verifyNodeStatement(
        'node/fleet-entry',
        await tokens[1]!.says('node/fleet-entry', { entry: NO_ID }),
        fleet,
        verify,
      );
    expect(mergeWithdrawals(fleet, verify, certificates)).toEqual([]);
    expect(() => acceptWithdrawal(fleet, verify, request, [])).toThrow(/begun to take over/);
    expect(followed(fleet)).toEqual([0]);
  },
);

test("attaching a spare's public certificate chain to a forged statement does not prevent the spare's withdrawal", () => {
  const fleet = withoutSuccessors(made);
  const forged = { ...request, chain: spares[0]!.chain! };
  expect(() => verifyNodeStatement('node/withdrawal', forged, fleet, verify)).toThrow(/does not verify/);
  expect(mergeWithdrawals(fleet, verify, certificates)).toHaveLength(3);
});

test("a replacement HSM token's vote to withdraw a spare counts even if the verifier has not seen that token before", async () => {
  const voter = (await successorsOf(made, nodes[1]!, 1)).tokens[1]!;
  const fields = { ...readWithdrawal([request]), signer: nodes[1]!.id };
  const votes = [request, await voter.says('node/withdrawal', fields)];
  const fleet = withoutSuccessors(made);
  fleet.successors.pin(fields.signer, [newPair().publicKey]);
  expect(mergeWithdrawals(fleet, verify, [votes])).toEqual([votes]);
});

test('withdrawing a spare needs matching votes from its own site and a quorum, and is allowed at most three times', async () => {
  const byBoth = (changes: object) => Promise.all([0, 1].map((node) => voteOf(node, request, changes)));
  const invalid = [
    [],
    [request],
    [request, request],
    [await voteOf(1, request), await voteOf(2, request)],
    [request, await voteOf(1, request, { replacement: newPair().publicKey })],
    await byBoth({ ordinal: 4 }),
    await byBoth({ spareIncarnation: 2 }),
  ];
  expect(mergeWithdrawals(withoutSuccessors(made), verify, invalid)).toEqual([]);
  await expect(replaced(files[3]!)).rejects.toThrow(/can withdraw 3/);
  await expect(certifySpare(succession, own, newSpare(), certificates[0])).rejects.toThrow(/another spare/);
});

test('a member votes for only one replacement of a spare, unless that spare is later pinned as active', async () => {
  const fleet = withoutSuccessors(made);
  const known = acceptWithdrawal(fleet, verify, request, []);
  expect(acceptWithdrawal(fleet, verify, request, known)).toBe(known);
  const other = await requestWithdrawal(succession, own.sign, newPair().publicKey);
  expect(() => acceptWithdrawal(fleet, verify, other, known)).toThrow(/another replacement/);
  expect(followed(fleet)).toEqual([1]);
  fleet.successors.pin(site.id, [spares[0]!.identityKey], 1);
  expect(followed(fleet)).toEqual([0]);
});

test('a device switches to each new spare after a withdrawal, remembers it across restarts, and reports no conflict', async () => {
  const pendingStore = memoryPendingStore();
  const start = () => {
    const fleet = withoutSuccessors(made);
    fleet.successors.onFork(() => expect.unreachable());
    return { fleet, pendingStore };
  };
  const statements = files.map(({ steps }) => steps[0]!.spare);
  for (const [i, statement] of statements.entries()) {
    expect(await keepSpares(start(), verify, [statement], certificates.slice(0, i))).toEqual([statement]);
    expect(await keepSpares(start(), verify, statements.slice(0, i))).toEqual([statement]);
  }
});

test('the file that lists a node’s HSM tokens is refused if withdrawals of spares are missing or out of order', () => {
  const step = files[3]!.steps[0]!;
  const read = (order: number[]) => {
    const steps = [{ ...step, withdrawn: order.map((i) => step.withdrawn![i]!) }];
    return parseSuccession(encodeSuccession({ ...succession, steps }), [made], verify);
  };
  expect(read([0, 1, 2]).incarnations[0]?.spare?.withdrawals).toBe(3);
  for (const order of [
    [1, 2],
    [0, 2],
    [0, 1],
    [1, 0, 2],
  ])
    expect(() => read(order)).toThrow(/another spare/);
});

test('members keep the share copy for the latest spare, in whatever order copies arrive', async () => {
  const key = site.sealingKey;
  const copy = {
    slot: NO_ID,
    generation: 1,
    digest: NO_ID,
    incarnation: 0,
    to: key,
    from: key,
    wrapped: new Uint8Array(40),
  };
  const { says } = tokens[0]!;
  const copies = await Promise.all([
    says('node/copy', copy),
    ...[1, 2].map((withdrawals) => says('node/recopy', { ...copy, withdrawals })),
  ]);
  await fc.assert(
    fc.property(fc.array(fc.nat(2), { minLength: 1 }), (order) => {
      expect(selectCopies(order.map((i) => copies[i]!))).toEqual([copies[Math.max(...order)]]);
    }),
  );
});

test('a withdrawn spare is never trusted, in any order of withdrawal certificates and pinned keys', () =>
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(2), fc.nat(2)), { maxLength: 4 }), (steps) => {
      const fleet = withoutSuccessors(made);
      let known: readonly WithdrawalVotes[] = [];
      for (const [pinned, withdrawn] of steps) {
        fleet.successors.pin(site.id, [spares[pinned]!.identityKey]);
        known = mergeWithdrawals(fleet, verify, [certificates[withdrawn]!], known);
        for (const i of followed(fleet)) expect(known).not.toContain(certificates[i]);
      }
    }),
    { numRuns: 40 },
  ));

test('a device that has restarted still knows which spare HSM token has taken over', async () => {
  const pendingStore = memoryPendingStore();
  const { steps } = await certifySpare(succession, { ...own, sign: tokens[1]!.sign }, newSpare());
  await keepSpares({ fleet: withoutSuccessors(made), pendingStore }, verify, [steps[1]!.spare]);
  const fleet = withoutSuccessors(made);
  expect(await keepSpares({ fleet, pendingStore }, verify, [], certificates)).toEqual([steps[1]!.spare]);
  expect(followed(fleet)).toEqual([0]);
});

test('a client session does not erase a withdrawal certificate that another session has stored', async () => {
  const pendingStore = memoryPendingStore();
  const start = () => ({ fleet: withoutSuccessors(made), pendingStore });
  const [early, last] = [start(), start()];
  await keepSpares(early, verify);
  await keepSpares(start(), verify, [], certificates);
  await keepSpares(early, verify, [], certificates.slice(0, 1));
  await keepSpares(last, verify);
  expect(followed(last.fleet)).toEqual([3]);
});

test.for([
  [{ ordinal: 1 }, /more spares/],
  [{ replacement: spares[0]!.identityKey }, /cannot be the replacement/],
  [{ replacement: spares[1]!.identityKey }, /cannot be the replacement/],
  [{ identityKey: spares[3]!.identityKey }, /another spare/],
] as const)(
  'a member refuses a second request to withdraw a spare if it contradicts the first (case %#)',
  async ([changes, why]) => {
    const fleet = withoutSuccessors(made);
    const known = mergeWithdrawals(fleet, verify, certificates.slice(0, 1));
    const second = certificates[1]![0]!;
    const changed = await voteOf(0, second, changes);
    expect(() => acceptWithdrawal(fleet, verify, changed, [], known)).toThrow(why);
    for (const one of [request, second])
      expect(acceptWithdrawal(fleet, verify, one, [], known)).toEqual([one]);
  },
);

test("a member does not vote to withdraw its own site's spare, or a spare that it has seen begin to take over", () => {
  const { sequence } = tokens[1]!;
  const check = (changes: object, remembered?: string) => () => {
    const member = { self: nodes[1]!.id, fleet: withoutSuccessors(made), verify, ...changes } as Member;
    const machine = requireNoTakeover(member, request);
    for (let step = machine.next(); !step.done;)
      step = machine.next('node' in step.value && step.value.node === remembered ? sequence : 0n);
  };
  expect(check({})).not.toThrow();
  expect(check({ limits: { fences: new Map([[site.id, epochOf(sequence)]]) } })).toThrow(/take over/);
  for (const id of [site.id, startsId(site.id)]) expect(check({}, id)).toThrow(/take over/);
  expect(check({ self: site.id })).toThrow(/only a ceremony/);
});

test('a running core reloads its list of HSM tokens only if the file is newer, and a withdrawn spare does not start', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-withdrawal-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = { self: 'site', entryFile: join(folder, 'entry.json') };
  const entry = { fleets: [{ fleet: made }] } as unknown as FleetEntry;
  const running = new OwnSuccession(config, entry, site.identityKey);
  const taken = [0, 2, 1, 3].map((i) => {
    writeFileSync(join(folder, successionFileName('site')), encodeSuccession(files[i]!));
    return running.refresh()?.withdrawals;
  });
  expect(taken).toEqual([undefined, 2, 2, 3]);
  expect(() => new OwnSuccession(config, entry, spares[0]!.identityKey)).toThrow(/was withdrawn/);
});

function memoryFile(first?: string) {
  let text = first;
  return {
    read: () => text,
    write(next: string) {
      text = next;
    },
  };
}

test('a core checks a withdrawal request against the certificates that it has stored', async () => {
  const file = memoryFile();
  new KnownWithdrawals(withoutSuccessors(made), verify, file).learn(certificates.slice(0, 1));
  const again = await voteOf(0, certificates[1]![0]!, { ordinal: 1 });
  expect(() => new KnownWithdrawals(withoutSuccessors(made), verify, file).accept(again)).toThrow(
    /more spares/,
  );
});

test('a core throws on a withdrawals file that it cannot parse, instead of treating it as empty', () => {
  expect(() => new KnownWithdrawals(withoutSuccessors(made), verify, memoryFile('{"later":1}'))).toThrow(
    /withdrawals/,
  );
});

test('withdrawals of spares are counted separately for each site', async () => {
  const other = await successorsOf(made, nodes[1]!, 1);
  const asked = await requestWithdrawal(other.succession, other.tokens[0]!.sign, newPair().publicKey);
  expect(acceptWithdrawal(withoutSuccessors(made), verify, asked, [], certificates)).toEqual([asked]);
  const votes = [asked, await voteOf(2, asked)];
  expect(mergeWithdrawals(withoutSuccessors(made), verify, [votes], certificates)).toContain(votes);
});

test('a client session does not erase another session’s stored proof that a spare has taken over', async () => {
  const pendingStore = memoryPendingStore();
  const start = () => ({ fleet: withoutSuccessors(made), pendingStore });
  const { steps } = await certifySpare(succession, { ...own, sign: tokens[1]!.sign }, newSpare());
  const early = start();
  await keepSpares(early, verify);
  await keepSpares(start(), verify, [steps[1]!.spare]);
  await keepSpares(early, verify, [steps[0]!.spare]);
  const last = start();
  await keepSpares(last, verify, [], certificates);
  expect(followed(last.fleet)).toEqual([0]);
});

test('a client session stores a withdrawal certificate again if another session has overwritten it', async () => {
  const pendingStore = memoryPendingStore();
  const start = () => ({ fleet: withoutSuccessors(made), pendingStore });
  const [one, two, last] = [start(), start(), start()];
  await keepSpares(start(), verify, [], certificates.slice(0, 1));
  await Promise.all([
    keepSpares(one, verify, [], certificates),
    keepSpares(two, verify, [], certificates.slice(0, 2)),
  ]);
  await keepSpares(one, verify);
  await keepSpares(last, verify);
  expect(followed(last.fleet)).toEqual([3]);
});

test('a member’s stored vote to withdraw a spare survives a restart that pins an earlier spare', () => {
  const file = memoryFile();
  const start = (pinned: number) => {
    const fleet = withoutSuccessors(made);
    fleet.successors.pin(site.id, [spares[pinned]!.identityKey]);
    return { fleet, known: new KnownWithdrawals(fleet, verify, file) };
  };
  start(1).known.accept(certificates[1]![0]!);
  const { fleet, known } = start(0);
  known.learn(certificates.slice(0, 1));
  expect(JSON.parse(file.read()!).requests).toHaveLength(1);
  expect(followed(fleet)).not.toContain(1);
});

test('a member’s stored vote to withdraw a spare is ignored once that spare is pinned as the active token', () => {
  const file = memoryFile();
  new KnownWithdrawals(withoutSuccessors(made), verify, file).accept(request);
  const fleet = withoutSuccessors(made);
  fleet.successors.pin(site.id, [spares[0]!.identityKey], 1);
  new KnownWithdrawals(fleet, verify, file).learn([]);
  expect(followed(fleet)).toEqual([0]);
});
