/**
 * Audits a whole transparency log (`holdfast log audit`). It checks the chain of roots, the signed checkpoint
 * and its cosignatures, the root of all leaves, every tile, and that every entry follows the previous ones.
 * Then it compares the log with what was seen earlier, and with mirrors. If a log shows two people different
 * histories, whoever has both can prove it.
 */

import { equalBytes, fromUtf8, idToBytes } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import type { Verify } from '#protocol/statements';
import { cosignatureTime, leafHash, MemoryTree, type SignedCheckpoint, treeRoot } from '#protocol/tlog';
import {
  cosignersToRegister,
  FRESHNESS_MS,
  isoTime,
  openRoot,
  type Root,
  type Seen,
  verifyNextRoot,
  viewOf,
} from '#protocol/trust';
import { newTiles, tileBytes, tilePath } from '../tiles/tile.ts';
import { compareWithCosigners, type OpenUrl, readCosignerViews } from './cosigners.ts';
import {
  type LogSource,
  ROOT_MAY_BE_MISSING,
  readCheckpoint,
  readingFinding,
  readLeaves,
  readOptional,
  readWhole,
  unknownSignatures,
} from './log-source.ts';
import { Replay } from './replay.ts';
import { type Finding, finding, type Report, reportOf } from './report.ts';
import { describeThreshold, OPERATOR_RUNS_LOG } from './root-terms.ts';

/** Options of `auditLog`. */
export interface AuditLogOptions {
  /** The text of the trusted root.json. */
  readonly root: string;
  readonly log: LogSource;
  readonly mirrors: readonly LogSource[];
  /** Returns a reader for a URL. If set, the audit also compares with each cosigner whose URL is in the root. */
  readonly openUrl?: OpenUrl | undefined;
  /** The state of the log that an earlier audit, or a client, has seen. */
  readonly seen?: Seen | undefined;
  /** How many different cosigners must have cosigned. The default is one. */
  readonly minCosigners?: number;
  readonly nowMs: number;
  readonly verify: Verify;
}

/** The result of auditing a log. */
export interface LogAudit extends Report {
  readonly changes: Replay['changes'];
  /** Save this for the next audit. Undefined if anything was bad. */
  readonly seenAfter?: Seen;
}

const LOG_PROVES_NOT: readonly string[] = [
  'that the witness checked the evidence when it admitted an entry. The entry names the files with their digests: check them yourself.',
  'that other people see the same log: only a comparison shows that. Run this elsewhere too, with --mirror and with what others have seen.',
  'that the nodes serve the newest entry of this log: ask them (holdfast verify --live).',
];

/**
 * Replays a log of fleet entries from the beginning, with the rules of its witness, and compares it with
 * mirrors.
 * @param options the trusted root, the log, its mirrors, and what an earlier audit saw
 * @returns a report, the changes of each entry in words, and `seenAfter` for the next audit
 * @throws nothing: a missing or damaged file gives an `unknown` finding, and evidence of wrongdoing a `bad` one
 * @example
 * const policy = { minCosigners: 1, nowMs: Date.now(), verify: verifyP256 };
 * const { outcome, changes, seenAfter } = await auditLog({ root, log, mirrors: [], ...policy });
 */
export async function auditLog(options: AuditLogOptions): Promise<LogAudit> {
  const findings: Finding[] = [];
  const changes: Replay['changes'] = [];
  try {
    const seenAfter = await audit(options, findings, changes);
    const report = reportOf(findings, LOG_PROVES_NOT);
    return { ...report, changes, ...(report.outcome !== 'bad' && seenAfter !== undefined && { seenAfter }) };
  } catch (error) {
    findings.push(readingFinding('reading', error));
    return { ...reportOf(findings, LOG_PROVES_NOT), changes };
  }
}

async function audit(
  options: AuditLogOptions,
  findings: Finding[],
  changes: Replay['changes'],
): Promise<Seen | undefined> {
  const { log: source, verify } = options;
  const roots = await readRoots(options, findings);
  const root = roots.at(-1) as Root;
  const views = options.openUrl ? await readCosignerViews(root, options.openUrl) : [];
  const checkpoint = await readCheckpoint(source, root.log);
  const { size, origin } = checkpoint;
  findings.push(finding('checkpoint', 'good', 'The log signed its checkpoint.', { origin, size }));
  findings.push(...cosignatures(checkpoint, root, options));
  if (root.operatorRunsLog) findings.push(finding('keeper', 'noted', OPERATOR_RUNS_LOG));
  const replay = new Replay(roots, verify);
  const tree = new MemoryTree();
  for await (const leaf of readLeaves(source, size)) {
    replay.add(tree.size, leaf);
    tree.append(leafHash(leaf));
  }
  findings.push(...replay.findings);
  changes.push(...replay.changes);
  findings.push(await treeFinding(checkpoint, tree), await tilesFinding(source, tree));
  if (options.seen !== undefined) findings.push(await seenFinding(options.seen, checkpoint, tree));
  for (const mirror of options.mirrors) findings.push(await mirrorFinding(mirror, root.log, tree));
  findings.push(...(await compareWithCosigners(views, tree)));
  return replay.latest && viewOf(replay.latest, checkpoint, root);
}

/** Reads the roots that follow the pinned one from the log's server. */
async function readRoots(
  { root: pinned, log }: AuditLogOptions,
  findings: Finding[],
): Promise<readonly Root[]> {
  const chain = [openRoot(pinned)];
  for (;;) {
    const last = chain.at(-1) as Root;
    const next = await readOptional(log, `roots/${last.version + 1}.root.json`);
    if (next === undefined) break;
    chain.push(verifyNextRoot(last, openRoot(fromUtf8(next))));
  }
  const { version } = chain.at(-1) as Root;
  const message =
    chain.length === 1
      ? 'The pinned root is the newest that the log shows.'
      : 'Each newer root is signed by operator and witness, under the keys of the one before and its own.';
  findings.push(finding('roots', 'good', message, { pinned: chain[0]?.version ?? 0, version }));
  return chain;
}

function cosignatures({ note }: SignedCheckpoint, root: Root, options: AuditLogOptions): readonly Finding[] {
  const mayLackRoot = unknownSignatures(note, [root.log, root.witness, root.operator, ...root.cosigners]) > 0;
  const findingFor = (name: string, vkeys: readonly Vkey[], wanted: number, toRecover = wanted): Finding => {
    const times = vkeys.flatMap((vkey) => cosignatureTime(note, vkey) ?? []).sort((a, b) => b - a);
    const evidence = { got: times.length, expected: wanted };
    if (times.length < toRecover && mayLackRoot)
      return finding(
        name,
        'unknown',
        `Another key cosigned the checkpoint. ${ROOT_MAY_BE_MISSING}`,
        evidence,
      );
    if (times.length < wanted)
      return times.length < toRecover
        ? finding(name, 'bad', 'Did not cosign the checkpoint, or too few did.', evidence)
        : finding(name, 'unknown', `Too few cosigned the checkpoint. ${describeThreshold(root)}`, evidence);
    const needed = times[wanted - 1];
    if (needed === undefined) return finding(name, 'noted', 'Not asked for.', evidence);
    const at = isoTime(needed * 1000);
    if (options.nowMs - needed * 1000 > FRESHNESS_MS)
      return finding(name, 'stale', `Last cosigned at ${at}: too long ago to vouch for the log today.`, {
        ...evidence,
        at,
      });
    const signers = vkeys
      .filter((vkey) => cosignatureTime(note, vkey) !== undefined)
      .map((vkey) => vkey.name);
    return finding(name, 'good', `Cosigned the checkpoint at ${at}: ${signers.join(', ')}.`, {
      ...evidence,
      at,
    });
  };
  const { minCosigners = 1 } = options;
  return [
    findingFor('witness', [root.witness], 1),
    findingFor('operator', [root.operator], 1),
    findingFor('third-parties', root.cosigners, cosignersToRegister(root, minCosigners), minCosigners),
  ];
}

async function treeFinding({ size, root }: SignedCheckpoint, tree: MemoryTree): Promise<Finding> {
  return equalBytes(await treeRoot(size, tree.read), root)
    ? finding(
        'tree',
        'good',
        'All entries together give exactly the root that is signed: none is missing, changed or out of order.',
        { size },
      )
    : finding(
        'tree',
        'bad',
        'The entries do not give the root that is signed: one was changed, left out or moved.',
        { size },
      );
}

/** Checks that the tiles of hashes fit the entries, because proofs are made from them. */
async function tilesFinding(source: LogSource, tree: MemoryTree): Promise<Finding> {
  const tiles = newTiles(0, tree.size).filter(({ level }) => level !== 'entries');
  for (const tile of tiles) {
    const path = tilePath(tile);
    const found = await readWhole(source, path);
    const expected = await tileBytes(tile, tree.read);
    if (found.length !== expected.length)
      return finding('tiles', 'unknown', 'A tile of hashes has the wrong length. Fetch it again.', { path });
    if (!equalBytes(found, expected))
      return finding(
        'tiles',
        'bad',
        'A tile of hashes does not match the entries: proofs made from it are worthless.',
        { path },
      );
  }
  return finding('tiles', 'good', 'Every tile of hashes matches the entries.', { tiles: tiles.length });
}

async function seenFinding(
  seen: Seen,
  { origin, size }: SignedCheckpoint,
  tree: MemoryTree,
): Promise<Finding> {
  const evidence = { seen: seen.size, got: size };
  if (seen.origin !== origin)
    return finding('seen', 'unknown', 'The record of the last audit is about another log.', {
      seen: seen.origin,
      got: origin,
    });
  if (seen.size > size)
    return finding('seen', 'bad', 'The log is smaller than it was: it was rolled back.', evidence);
  const same = equalBytes(await treeRoot(seen.size, tree.read), idToBytes(seen.root));
  return same
    ? finding('seen', 'good', 'The log contains all that it showed at the earlier audit.', evidence)
    : finding(
        'seen',
        'bad',
        'The log does not contain what it showed before: its past was rewritten. Keep both, they are the proof.',
        evidence,
      );
}

/** Compares with a mirror. The longer log must contain the shorter one. */
async function mirrorFinding(mirror: LogSource, log: Vkey, tree: MemoryTree): Promise<Finding> {
  const name = `mirror ${mirror.name}`;
  try {
    const { size, root } = await readCheckpoint(mirror, log);
    const evidence = { here: tree.size, there: size };
    const same =
      size <= tree.size
        ? equalBytes(await treeRoot(size, tree.read), root)
        : await mirrorContains(mirror, { size, root }, tree);
    return same
      ? finding(name, 'good', 'Shows the same history.', evidence)
      : finding(
          name,
          'bad',
          'Shows a different history of the same log, and both are signed: the view is split. Keep both copies as proof.',
          evidence,
        );
  } catch (error) {
    return readingFinding(name, error);
  }
}

/** Checks that a mirror which is ahead of this log contains this log's tree. */
async function mirrorContains(
  mirror: LogSource,
  { size, root }: { size: number; root: Uint8Array },
  tree: MemoryTree,
): Promise<boolean> {
  const there = new MemoryTree();
  for await (const leaf of readLeaves(mirror, size)) there.append(leafHash(leaf));
  const isIntact = equalBytes(await treeRoot(size, there.read), root);
  return isIntact && equalBytes(await treeRoot(tree.size, there.read), await treeRoot(tree.size, tree.read));
}
