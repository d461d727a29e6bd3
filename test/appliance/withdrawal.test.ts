/** Tests the withdrawal of a spare in TPM custody: what the log must record, and recovery from a power cut. */
import { withoutSuccessors } from '../../src/protocol/fleet/fleet.ts';
import './model/faults.ts';
import { expect, test } from 'vitest';
import { requireKnownWithdrawals } from '../../src/node/core/fleet/entry-check.ts';
import { type FleetEntry, parseEntry } from '../../src/protocol/fleet/entry.ts';
import { guessBound } from '../../src/transparency/audit/guess-bound.ts';
import { checkChanges } from '../../src/transparency/rules/changes.ts';
import { checkKeys, checkSuccessions } from '../../src/transparency/rules/entry-history.ts';
import { ModelFleet, offerSpare, spareChange } from './model/fleet.ts';

const without = ({ line }: FleetEntry, member: string): FleetEntry =>
  parseEntry(JSON.stringify(JSON.parse(line), (key, value) => (key === member ? undefined : value)));

test("the maximum number of guesses rises when a spare's replacement is proposed, and no later entry lowers it", async () => {
  const fleet = await ModelFleet.make();
  const [, site] = fleet.sites;
  const spare = await fleet.admitReplacement(site);
  await fleet.list();
  await fleet.certify(site, spare, await fleet.votesFor(site));
  await fleet.list();
  const { entries } = fleet.log;
  const [, proposed, dropped, done] = entries as [FleetEntry, FleetEntry, FleetEntry, FleetEntry];
  expect(entries.map(({ fleets }) => guessBound(fleets[0]!).now)).toEqual([30, 35, 35, 35]);
  for (const [i, entry] of entries.entries())
    expect(
      checkSuccessions(entry, entries[i - 1]) ?? checkChanges(entry.fleets[0]!) ?? checkKeys(entry, entries),
    ).toBeUndefined();
  expect(checkChanges(without(proposed, 'replaceable').fleets[0]!)).toBeDefined();
  expect(checkSuccessions(without(dropped, 'replaceable'), proposed)).toBeDefined();
  for (const before of [dropped, done])
    expect(checkSuccessions(without(done, 'withdrawn'), before)).toBeDefined();
  expect(() => requireKnownWithdrawals(done.fleets[0]!, withoutSuccessors(fleet.fleet))).toThrow(
    /has not seen/,
  );
});

test('the log refuses the withdrawal of a token that it lists as active', async () => {
  const fleet = await ModelFleet.make();
  const [, site] = fleet.sites;
  site.published = { ...site.published!, takenOver: {} };
  await fleet.replaceSpare(site);
  const proposed = fleet.log.entries.at(-1)!;
  expect(checkChanges(proposed.fleets[0]!)).toBeDefined();
  site.published = { ...site.published, takenOver: {} };
  expect(checkSuccessions(fleet.entry([]), proposed)).toBeDefined();
});

test('a token that was proposed as a first spare cannot replace an existing spare', async () => {
  const fleet = await ModelFleet.make();
  const [own, spare] = [fleet.sites[1].hosts[0]!, await fleet.newSpare()];
  const proof = await fleet.waited(spareChange(own, spare), own);
  await expect(offerSpare(own, spare, proof, own.held!.gate!.spare)).rejects.toThrow(/another change/);
});

test('a spare’s withdrawal that a power cut interrupts at any write can be finished with the same votes', async () => {
  for (let writes = 0, wasInterrupted = true; wasInterrupted; writes += 1) {
    const fleet = await ModelFleet.make();
    const [, site] = fleet.sites;
    const own = site.hosts[0]!;
    const spare = await fleet.admitReplacement(site);
    const votes = await fleet.votesFor(site);
    own.interruptAfter = writes;
    await own.call('withdrawSpare', { succession: site.succession, votes }).catch(() => undefined);
    wasInterrupted = own.interruptAfter < 0;
    own.interruptAfter = Number.POSITIVE_INFINITY;
    await own.boot();
    await fleet.certify(site, spare, votes);
    expect(own.held?.gate?.spare).toBe(spare.held?.bound?.sealingKey);
  }
});
