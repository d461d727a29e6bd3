/** Tests the entry that `deploy restore` makes for the nodes of a pinned fleet. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pinnedReadmissionIn } from '../../../../src/node/core/counters/readmission.ts';
import type { CeremonyHistory } from '../../../../src/operator/deployment/ceremonies/history.ts';
import type { Deployment } from '../../../../src/operator/deployment/deployment.ts';
import {
  approvePinnedReadmission,
  approvePinnedRestore,
  endPinnedReadmission,
  pinnedEntryOf,
  revertApprovals,
} from '../../../../src/operator/deployment/snapshots/snapshots.ts';
import { pinnedEntryFor } from '../../../../src/operator/fleet-snapshots/proposal.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import { makeEntry } from '../../../../src/protocol/fleet/entry.ts';
import { World } from '../../../protocol/trust/world.ts';

function pinnedFleet() {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-restores-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const deployment = { at: (path: string) => join(folder, path) } as Deployment;
  const entry = new World().entry();
  const { fleet } = entry.fleets[0]!;
  const restore = { snapshot: NO_ID, tokens: fleet.nodes.map(({ id }) => ({ node: id, incarnation: 1 })) };
  const approveAndRead = (above = 0, isRestore = true) => {
    const plan = { fleet: fleet.id, absent: [], above };
    if (isRestore) approvePinnedRestore(deployment, entry, { ...plan, restore });
    else approvePinnedReadmission(deployment, entry, plan);
    const { restored, readmitted } = pinnedEntryOf(deployment, { entry } as CeremonyHistory).fleets[0]!;
    return [restored?.entry, readmitted?.entry];
  };
  return { deployment, approveAndRead };
}

test('each restore approval gets a number above those that nodes report and those of earlier approvals', () => {
  const { deployment, approveAndRead } = pinnedFleet();
  expect(approveAndRead(4, false)).toEqual([undefined, 5]);
  endPinnedReadmission(deployment);
  expect(approveAndRead(0, false)).toEqual([undefined, 6]);
  expect(approveAndRead()).toEqual([7, 7]);
  expect(approveAndRead(8)).toEqual([9, 9]);
  revertApprovals(deployment, { inForce: 2, isReadmitting: false });
  expect(approveAndRead()).toEqual([10, 10]);
  revertApprovals(deployment, { inForce: 2, isReadmitting: false });
  expect(approveAndRead(0, false)).toEqual([undefined, 11]);
});

test('a repeated restore is approved once, and stays in the fleet entry after its readmission ends', () => {
  const { deployment, approveAndRead } = pinnedFleet();
  expect(approveAndRead()).toEqual([2, 2]);
  expect(approveAndRead(2)).toEqual([2, 2]);
  endPinnedReadmission(deployment);
  expect(approveAndRead()).toEqual([2, undefined]);
});

test('a node does not apply a readmission twice after a restore with no absent node', () => {
  const entry = new World().entry();
  const { fleet, nodes } = entry.fleets[0]!;
  const self = nodes[0]!.id;
  const plan = { fleet: fleet.id, restore: { snapshot: NO_ID, tokens: [{ node: self, incarnation: 1 }] } };
  const whole = pinnedEntryFor(entry, { ...plan, absent: [] });
  const withAbsent = pinnedEntryFor(entry, { ...plan, absent: nodes.slice(-1) });
  const later = JSON.parse(whole.line);
  later.fleets[0].readmitted.entry = 3;
  expect(pinnedReadmissionIn(whole, self, 1)?.entry).toBe(2);
  expect(pinnedReadmissionIn(whole, self, 2)).toBeUndefined();
  expect(pinnedReadmissionIn(withAbsent, self, 2)?.entry).toBe(2);
  expect(pinnedReadmissionIn(makeEntry(later), self, 3)?.entry).toBe(3);
});
