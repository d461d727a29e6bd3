/** Fetches each node's part of a snapshot. A bad or endless part from one node must not fail the snapshot. */
import { appendFile, truncate, writeFile } from 'node:fs/promises';
import { fastVerify } from '#platform/openssl';
import { fail, HoldfastError } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import {
  firstPartDigest,
  nextPartDigest,
  type SnapshotPart,
  type VerifiedPart,
  verifyPart,
} from '#protocol/fleet-snapshots';
import { weakQuorum } from '#protocol/votes';
import { describe } from '../report.ts';
import type { SnapshotNode } from './client.ts';

/**
 * How often a node's part is tried, because a key that is deposited while the node counts looks like a lost record.
 */
const TRIES = 3;
/**
 * Once enough parts have arrived, the remaining nodes get this many times the elapsed time, and at least
 * `GRACE_MIN_MS`.
 */
const GRACE_FACTOR = 4;
const GRACE_MIN_MS = 10 * 60_000;

export interface FetchedPart {
  readonly node: SnapshotNode;
  readonly part: SnapshotPart;
  readonly file: string;
}

interface Fetching extends Omit<FetchedPart, 'part'> {
  readonly fleet: Fleet;
  readonly isLate: () => boolean;
}

/**
 * Fetches the parts of all nodes.
 * @param fileOf returns the file for the pages of the node with this index
 * @param afterPart runs after each part. If it fails, that node's part is left out.
 */
export async function fetchParts(
  fleet: Fleet,
  nodes: readonly SnapshotNode[],
  fileOf: (index: number) => string,
  afterPart?: (node: SnapshotNode) => Promise<void>,
): Promise<{ fetched: FetchedPart[]; failures: string[] }> {
  const startMs = Date.now();
  let deadlineMs = Infinity;
  let count = 0;
  const isLate = (): boolean => Date.now() > deadlineMs;
  const results = await Promise.allSettled(
    nodes.map(async (node, i) => {
      const file = fileOf(i);
      const part = await fetchPart({ fleet, node, file, isLate }).catch(async (error: unknown) => {
        // Empty the failed part's file, because its pages may have filled the disk.
        await truncate(file).catch(() => undefined);
        throw error;
      });
      await afterPart?.(node);
      count += 1;
      if (count === weakQuorum(fleet))
        deadlineMs = Date.now() + Math.max(GRACE_MIN_MS, GRACE_FACTOR * (Date.now() - startMs));
      return { node, part, file };
    }),
  );
  return {
    fetched: results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])),
    failures: results.flatMap((result) =>
      result.status === 'rejected' ? (result.reason as Error).message : [],
    ),
  };
}

async function fetchPart(fetching: Fetching): Promise<SnapshotPart> {
  for (let triesLeft = TRIES - 1; ; triesLeft -= 1) {
    try {
      const { key, signed, unnamed } = await fetchOnce(fetching);
      if (unnamed === 0 || triesLeft === 0) return { key, signed };
    } catch (error) {
      const mayPass = error instanceof HoldfastError && error.code === 'store-unavailable';
      if (!mayPass || triesLeft === 0) throw error;
    }
  }
}

async function fetchOnce({ fleet, node, file, isLate }: Fetching): Promise<VerifiedPart> {
  const key = await node.call('beginSnapshot', {});
  await writeFile(file, '');
  let digest = firstPartDigest(key);
  for (let pages = 0; !isLate(); pages += 1) {
    const { page, signed } = await node.call('snapshotPage', { digest });
    if (signed !== undefined) {
      const part = verifyPartOf(node, fleet, { key, signed });
      const isIntact = part.pages === pages && part.last === digest;
      return isIntact ? part : fail('malformed', `${node.url} sent other pages than it signed`);
    }
    // Refuse a page that is not base64url, because each page must be one line of the file.
    if (page === undefined || !/^[\w-]+$/.test(page)) return fail('malformed', `${node.url} sent no page`);
    await appendFile(file, `${page}\n`);
    digest = nextPartDigest(digest, page);
  }
  return fail('unreachable', `${node.url} takes much longer than the other nodes`);
}

function verifyPartOf({ url }: SnapshotNode, fleet: Fleet, part: SnapshotPart): VerifiedPart {
  try {
    return verifyPart(fleet, part, fastVerify());
  } catch (error) {
    return fail('untrusted-answer', `${url}: ${describe(error)}`, {}, error);
  }
}
