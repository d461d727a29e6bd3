/** Takes a snapshot of a running fleet. The file appears only when it is complete, checked and on the disk. */

import { createReadStream, existsSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { devNull } from 'node:os';
import { dirname } from 'node:path';
import { fastVerify } from '#platform/openssl';
import { sync } from '#platform/system';
import { fail } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { encodeManifest, type FleetSnapshot, verifySnapshot } from '#protocol/fleet-snapshots';
import { incarnationOf } from '#protocol/statements';
import { weakQuorum } from '#protocol/votes';
import { latestReadmission, type SnapshotNode } from './client.ts';
import { scanSnapshot } from './file.ts';
import { fetchParts } from './parts.ts';
import { withTemporaryFile, withUnnamedFiles } from './temporary-file.ts';

export interface Taken extends FleetSnapshot {
  readonly records: number;
  /** Whether the spares together can decrypt every registration in the snapshot. */
  readonly sparesAreCurrent: boolean;
  /** Whether the spares are current, and the snapshot also lacks no record. */
  readonly isRestorable: boolean;
  readonly warnings: readonly string[];
}

/** Runs after each part. If it fails, that node's part is left out. */
type AfterPart = (node: SnapshotNode) => Promise<void>;

interface Assembly {
  readonly file: string;
  /** Returns the file for the part of the node with this index. */
  readonly partFile: (index: number) => string;
  readonly afterPart: AfterPart | undefined;
}

/**
 * Takes a snapshot, and saves it as `out`.
 * @throws `configuration` if the file exists; `no-quorum` with the cause at each node
 */
export async function takeSnapshot(
  entry: Pick<FleetEntry, 'line'>,
  entryFleet: EntryFleet,
  nodes: readonly SnapshotNode[],
  out: string,
  afterPart?: AfterPart,
): Promise<Taken> {
  if (existsSync(out)) fail('configuration', `${out} exists: give each snapshot a new name`);
  return withTemporaryFile(async (file) => {
    const partFile = (index: number): string => `${file}.${index}`;
    const taken = await assemble(entry, entryFleet, nodes, { file, partFile, afterPart });
    sync(file);
    await rename(file, out);
    sync(dirname(out));
    return taken;
  }, `${out}.unfinished-`);
}

/**
 * Takes a temporary snapshot. The snapshot and its parts are unlinked files, which no folder lists.
 * @param file from `withUnnamedFiles`
 * @throws `no-quorum` with the cause at each node
 */
export function takeUnnamedSnapshot(
  entry: Pick<FleetEntry, 'line'>,
  entryFleet: EntryFleet,
  nodes: readonly SnapshotNode[],
  file: string,
  afterPart?: AfterPart,
): Promise<Taken> {
  return withUnnamedFiles((partFile) => assemble(entry, entryFleet, nodes, { file, partFile, afterPart }));
}

async function assemble(
  { line }: Pick<FleetEntry, 'line'>,
  entryFleet: EntryFleet,
  nodes: readonly SnapshotNode[],
  { file, partFile, afterPart }: Assembly,
): Promise<Taken> {
  const { fleet } = entryFleet;
  const { fetched, failures } = await fetchParts(fleet, nodes, partFile, afterPart);
  if (fetched.length < weakQuorum(fleet))
    fail('no-quorum', [`a snapshot needs the records of ${weakQuorum(fleet)} nodes`, ...failures].join('; '));
  const parts = fetched.map(({ part }) => part);
  const readmitted = await latestReadmission(fetched.map(({ node }) => node));
  await writeFile(file, `${encodeManifest(line, fleet.id, parts, readmitted)}\n`, { mode: 0o600 });
  for (const part of fetched) await writeFile(file, createReadStream(part.file), { flag: 'a' });
  return assess(entryFleet, await scanSnapshot(file), failures);
}

/**
 * Returns the time that the nodes sign for a snapshot, and discards the snapshot.
 * @throws if they give none
 */
export async function signedTimeMs({ fleet }: EntryFleet, nodes: readonly SnapshotNode[]): Promise<number> {
  const { fetched } = await fetchParts(fleet, nodes, () => devNull);
  const parts = fetched.map(({ part }) => part);
  return verifySnapshot(fleet, parts, fastVerify()).takenMs;
}

function assess({ fleet, nodes }: EntryFleet, snapshot: FleetSnapshot, failures: readonly string[]): Taken {
  const { parts, recipients } = snapshot;
  const most = (count: 'records' | 'incomplete' | 'unrestorable'): number =>
    Math.max(...parts.map((part) => part[count]));
  // Leave out successors without a spare, for which the snapshot is encrypted to the active token itself.
  const spares = recipients.filter(
    ({ node, incarnation }) =>
      !parts.some(({ signer, signed }) => signer === node && incarnationOf(signed) >= incarnation),
  );
  const warnings = failures.map((why) => `left out: ${why}`);
  for (const { id, name } of nodes)
    if (!spares.some(({ node }) => node === id)) warnings.push(`no spare of ${name} opens this snapshot`);
  for (const { signer, lost } of parts)
    if (lost > 0)
      warnings.push(`records that ${nodes.find(({ id }) => id === signer)?.name} has lost: ${lost}`);
  if (most('incomplete') > 0)
    warnings.push(`registrations that some spare cannot open: ${most('incomplete')}`);
  if (most('unrestorable') > 0)
    warnings.push(`registrations that too few spares can open: ${most('unrestorable')}`);
  // Each node counted unrestorable registrations against the recipients of its own snapshot part. That count is
  // exact only if the recipients are exactly the spares.
  const isCountExact = parts.every(({ key }) => key.recipients.length === spares.length);
  const sparesAreCurrent =
    spares.length >= fleet.quorum && most(isCountExact ? 'unrestorable' : 'incomplete') === 0;
  const isRestorable = sparesAreCurrent && snapshot.lostRecords === 0;
  return { ...snapshot, records: most('records'), sparesAreCurrent, isRestorable, warnings };
}
