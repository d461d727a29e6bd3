/**
 * Exports one member's sealed shares with their copies, for a drill of its spare (protocol/codec/drill.ts). Any
 * running node has them.
 *
 * Sealed shares must not outlive their erasure in the hands of whoever can read metrics. So the command proves
 * that it can write to the server's folder: it puts a secret there, and sends it with each request.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import {
  closeSync,
  fchownSync,
  fsyncSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { HttpClient } from '#platform/http';
import type { Answer } from '#platform/server';
import { fail, type Id, idFromBytes, idToBytes } from '#protocol/base';
import {
  copiesIn,
  DRILL_FORMAT,
  type DrillShare,
  decodeText,
  drillPage,
  drillShare,
  encodeText,
  type Fleet,
  parseRegistration,
  shareIndex,
} from '#protocol/formats';
import type { Proof } from '#protocol/member';
import type { Config } from '../core/config.ts';
import type { NodeNames } from '../core/log.ts';
import type { ServicePort } from './http/ports.ts';

const PAGE = 200;
const PAGE_MS = 60_000;

const secretFile = (dataDir: string): string => join(dataDir, 'export-secret');

function isInFolder(secret: Id, dataDir: string): boolean {
  try {
    return timingSafeEqual(idToBytes(secret), readFileSync(secretFile(dataDir)));
  } catch {
    // No export runs, or another user began it.
    return false;
  }
}

function writeSecret(secret: Uint8Array, dataDir: string): void {
  // Attack: the server's user leaves a link there, through which root would write.
  rmSync(secretFile(dataDir), { force: true });
  const fd = openSync(secretFile(dataDir), 'wx', 0o600);
  try {
    const { uid, gid } = statSync(dataDir);
    if (process.getuid?.() === 0) fchownSync(fd, uid, gid);
    writeFileSync(fd, secret);
  } finally {
    closeSync(fd);
  }
}

/** Answers POST /copies. */
export function serveCopies(
  { fleet, member }: Pick<ServicePort, 'fleet' | 'member'>,
  names: NodeNames,
  dataDir: string,
) {
  return async ({ body }: { readonly body: string }): Promise<Answer> => {
    const { secret, site, after } = decodeText(drillPage.request, body, 'the body');
    if (!isInFolder(secret, dataDir)) return { status: 403, text: '{}' };
    const node = fleet.nodes.find(({ id }) => names.get(id) === site)?.id;
    if (node === undefined) return { status: 404, text: '{}' };
    const { changes, next, head } = await member.changes(after, PAGE);
    const shares = changes.flatMap(({ proof }) => shareIn(fleet, node, proof) ?? []);
    return encodeText(drillPage.reply, { node, shares, ...(next > after && next < head && { next }) });
  };
}

/** @returns undefined if the slot has no share of this member any more */
function shareIn(fleet: Fleet, node: Id, { standing, copies }: Proof): DrillShare | undefined {
  if (standing === undefined) return undefined;
  const { digest, core, shares } = parseRegistration(standing.registration, fleet);
  const position = shareIndex(fleet, node) - 1;
  const [share, publicShare] = [shares[position], core.publicShares[position]];
  if (share === undefined || publicShare === undefined || 'hash' in share) return undefined;
  const own = copiesIn(copies).filter((copy) => copy.node === node);
  return {
    digest,
    publicShare,
    wrapped: share.wrapped,
    copies: own.map(({ to, from, wrapped, byMember }) => ({ to, from, wrapped, byMember })),
  };
}

/**
 * Writes the file. A slot that changes meanwhile may be in it twice.
 * @param file must not exist
 * @returns the number of shares
 */
export async function exportCopies(
  { dataDir, metrics }: Pick<Config, 'dataDir' | 'metrics'>,
  site: string,
  file: string,
): Promise<number> {
  if (metrics === undefined) return fail('configuration', 'metrics: the export needs this listener');
  const secret = randomBytes(32);
  const out = openSync(file, 'wx', 0o600);
  try {
    writeSecret(secret, dataDir);
    let shares = 0;
    for (let after: number | undefined = 0; after !== undefined; ) {
      const page = await fetchPage(metrics, { secret: idFromBytes(secret), site, after });
      if (after === 0)
        writeFileSync(out, `${JSON.stringify({ format: DRILL_FORMAT, node: page.node, site })}\n`);
      writeFileSync(out, page.shares.map((share) => `${encodeText(drillShare, share)}\n`).join(''));
      shares += page.shares.length;
      after = page.next;
    }
    writeFileSync(out, `${JSON.stringify({ shares })}\n`);
    fsyncSync(out);
    return shares;
  } catch (error) {
    rmSync(file);
    throw error;
  } finally {
    closeSync(out);
    rmSync(secretFile(dataDir), { force: true });
  }
}

async function fetchPage({ host, port }: NonNullable<Config['metrics']>, request: object) {
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}/copies`;
  const { status, body } = await new HttpClient({ timeoutMs: PAGE_MS })
    .read(url, { method: 'POST', body: JSON.stringify(request) })
    .catch((cause: unknown) =>
      fail('no-quorum', `the node does not answer at ${url}: does it run?`, {}, cause),
    );
  if (status === 403) fail('not-allowed', 'the node cannot read the secret: run this as root');
  if (status === 404) fail('not-found', 'the fleet has no node with this name');
  if (status !== 200) fail('store-unavailable', 'the node cannot list its records now', { status });
  return decodeText(drillPage.reply, body.toString(), "the node's answer");
}
