/** What a real spare counts in a snapshot, and when it signs a receipt (docs/spec/restore.md, "Taking a snapshot"). */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SnapshotCipher } from '../../../src/hsm/pkcs11/shares/snapshot-cipher.ts';
import { decodeText } from '../../../src/protocol/codec/json.ts';
import { signedStatement } from '../../../src/protocol/codec/values.ts';
import {
  encodeManifest,
  firstPartDigest,
  nextPartDigest,
  type SnapshotPart,
} from '../../../src/protocol/exports/fleet-snapshots.ts';
import { decodeMessage, encodeMessage } from '../../../src/protocol/exports/statements.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';
import { Person } from '../person.ts';
import { SITES, SparedFleet } from './spared-fleet.ts';

type Name = 'first' | 'second' | 'other' | 'bare' | 'damaged' | 'forged' | 'locked';

let fleet: SparedFleet;
let proofs: Record<Name, Proof>;

beforeAll(async () => {
  fleet = await SparedFleet.make();
  for (const site of SITES) fleet.copying.add(site);
  const { member } = fleet.first.core(0);
  // The depositor knows of no spare, so that the copy is the token's own.
  const deposit = async (person: Person): Promise<Proof> => {
    await person.deposit('271828', new Uint8Array(32).fill(7));
    const hasCopies = async () => (await member.proofOf(person.slot))?.copies?.length === SITES.length;
    await vi.waitUntil(hasCopies, 60_000);
    return (await member.proofOf(person.slot))!;
  };
  const ada = await Person.of(fleet.first, 'ada');
  const first = await deposit(ada);
  const second = await deposit(ada);
  const activeRegistration = second.activeRegistration!;
  const withOtherLastByte = (bytes: Uint8Array) => bytes.with(-1, bytes.at(-1)! ^ 1);
  proofs = {
    first,
    second,
    other: await deposit(await Person.of(fleet.first, 'bob')),
    bare: { activeRegistration },
    damaged: {
      ...second,
      copies: second.copies!.map((copy) => ({ ...copy, bytes: withOtherLastByte(copy.bytes) })),
    },
    forged: { activeRegistration: { ...activeRegistration, votes: first.activeRegistration!.votes } },
    locked: { activeRegistration, lock: activeRegistration.votes },
  };
});
afterAll(() => fleet?.first.close());

/** Writes a snapshot in which node 0 and node 1 state these records. */
async function writeSnapshot(...contents: readonly (readonly Name[])[]): Promise<void> {
  const { first: nodes } = fleet;
  const written: { page: string; part: SnapshotPart }[] = [];
  for (const [site, names] of contents.entries()) {
    const { cipher, key } = SnapshotCipher.create(fleet.tokens.map(([token]) => token!.spare!));
    const page = cipher.encrypt(
      0,
      names.map((name) => proofs[name]),
    );
    const first = firstPartDigest(key);
    const bytes = encodeMessage('node/snapshot', {
      fleet: nodes.fleet.id,
      signer: nodes.idOf(site),
      time: 7n,
      first,
      last: nextPartDigest(first, page),
      pages: 1,
      records: names.length,
      incomplete: 0,
      unrestorable: 0,
    });
    written.push({ page, part: { key, signed: { bytes, signature: await nodes.token(site).sign(bytes) } } });
  }
  const manifest = encodeManifest(
    fleet.entry.line,
    nodes.fleet.id,
    written.map(({ part }) => part),
    0,
  );
  writeFileSync(fleet.file, `${[manifest, ...written.map(({ page }) => page)].join('\n')}\n`);
}

test.each<[string, Name[], Name[], [opened: number, failed: number, lacking: number], boolean]>([
  ['nothing', [], [], [0, 0, 0], true],
  ['each slot once', ['second', 'other'], ['other', 'second'], [2, 0, 0], true],
  ['no copy of the only share', ['bare'], ['bare'], [0, 0, 1], false],
  ['no copy of one share among others', ['bare', 'other'], [], [1, 0, 1], true],
  ['a copy in one part', ['bare'], ['second'], [1, 0, 0], true],
  ['a copy only of an earlier registration', ['first'], ['bare'], [0, 0, 1], false],
  ["a false copy by the site's token", ['damaged', 'other'], ['bare'], [1, 1, 0], false],
  ['a false copy beside a good one', ['damaged'], ['second'], [1, 0, 0], true],
  ['a later record that is forged', ['first'], ['forged'], [1, 0, 0], true],
  ['a locked registration', ['locked'], ['bare'], [0, 0, 0], true],
])('%s', async (_, part, otherPart, [opened, failed, lacking], hasReceipt) => {
  for (const parts of [
    [part, otherPart],
    [otherPart, part],
  ]) {
    await writeSnapshot(...parts);
    const { receipt, ...result } = await fleet.drill('spare-0');
    expect(result).toMatchObject({ site: 'node-0', opened, failed, lacking });
    expect(receipt !== undefined).toBe(hasReceipt);
    if (receipt === undefined) continue;
    const { bytes } = decodeText(signedStatement, receipt, 'the receipt');
    expect(decodeMessage('node/drilled', bytes)).toMatchObject({
      snapshot: result.snapshot,
      time: 7n,
      opened,
      lacking,
    });
  }
});

test("a drill gives no receipt for a token that is not one of the snapshot's spares", async () => {
  await writeSnapshot(['second'], ['second']);
  await fleet.first.stop(2);
  await expect(fleet.drill('node-2')).rejects.toThrow('no spare of the fleet');
});
