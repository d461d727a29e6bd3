/**
 * The page's audit, from an address to findings. The checks are those of the CLI: src/transparency.
 */
import { fromUtf8, type Id, systemClock, systemRandom, utf8 } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { hash, verifyP256 } from '#protocol/statements';
import { parseSignedEntry } from '#protocol/trust';
import { auditCurrent, auditGiven, logAddressIn } from '../audit/current.ts';
import { type LogSource, readLeaves } from '../audit/log-source.ts';
import { type Finding, finding, type Result } from '../audit/report.ts';
import { hasDevelopmentFleet } from '../audit/software-tokens.ts';
import { auditPublication, isPublication, type VerifiedKeys } from '../evidence/audit.ts';
import { isUnreachable, NEED_MEMORY } from './sentences.ts';
import { type Found, fetchFrom, readText, sourceAt } from './source.ts';

export interface AuditInput {
  readonly address?: string | undefined;
  /** A saved bundle, to audit instead of fetching one from `address`. */
  readonly bundle?: string | undefined;
  /** `rootFile`: the text of a root.json. `root`: the digest of one, from a link. */
  readonly rootFile?: string | undefined;
  readonly root?: Id | undefined;
  readonly minCosigners: number;
  readonly allowSimulated: boolean;
}

export interface AuditResult {
  readonly findings: readonly Finding[];
  /** Present only if the keys are verified, provided that the root is genuine. */
  readonly entry?: FleetEntry;
  /** The previous entry. Absent if there is none, or it could not be read. */
  readonly previous?: FleetEntry;
  /**
   * The digest of the root that the audit relied on. If the root came from the audited address (`borrowed`), the
   * user must still compare the safety number.
   */
  readonly root?: Id;
  readonly borrowed: boolean;
}

/** @throws if the address has nothing to audit */
export async function runAudit({
  address = '',
  bundle,
  rootFile,
  root,
  minCosigners,
  allowSimulated,
}: AuditInput): Promise<AuditResult> {
  const found: Found =
    bundle === undefined ? await fetchFrom(address) : { bundle, files: new Map(), findings: [] };
  const anchor = anchorFor(found, rootFile, root);
  if (anchor === undefined) {
    const ofFiles = auditFiles(found, undefined);
    // The root may be among the files that are missing or changed. Then the address is not at fault.
    if (ofFiles.some(({ result }) => result !== 'good')) return { findings: ofFiles, borrowed: false };
    const message =
      root === undefined
        ? 'This address does not say who may vouch for the vault. Use the address of its published evidence. Or press "Check something else", and add root.json under "More choices".'
        : 'The address does not have the root that your link names. Ask who gave you the link.';
    return { findings: [...found.findings, finding('roots', 'unknown', message)], borrowed: false };
  }
  const options = { policy: { minCosigners, allowSimulated }, nowMs: systemClock(), verify: verifyP256 };
  const given = { from: address, ...auditGiven(found.bundle, { ...options, roots: anchor.text }) };
  const logAddress = logAddressIn(found.files);
  const log = logAddress === undefined ? undefined : sourceAt(logAddress);
  const now = await auditCurrent(given, { ...options, fetchText: readText, random: systemRandom, log });
  const { trusted } = now.current;
  const findings = [
    ...now.current.findings.filter(({ name }) => !NEED_MEMORY.includes(name)),
    ...auditFiles(found, given.trusted),
  ];
  if (trusted === undefined) return { findings, borrowed: anchor.borrowed };
  const { entry, seenAfter } = trusted;
  const previous =
    given.trusted?.entry.digest === entry.previous
      ? given.trusted.entry
      : await previousOf(entry, seenAfter.size, log);
  return {
    findings: [...findings, ...judgeSilence(now.findings, entry)],
    entry,
    ...(previous && { previous }),
    root: rootDigest(anchor.text),
    borrowed: anchor.borrowed,
  };
}

function auditFiles(
  { files, findings, unfetched = [] }: Found,
  verified: VerifiedKeys | undefined,
): readonly Finding[] {
  const all = [...findings, ...(isPublication(files) ? auditPublication(files, verified) : [])];
  return all.map((found) => {
    const path = found.name.replace(/^file /, '/');
    const isUnfetched = found.result === 'unknown' && unfetched.some((other) => `/${other}`.endsWith(path));
    return isUnfetched ? { ...found, message: 'Is missing, or the server did not send it.' } : found;
  });
}

/**
 * Rewrites the findings of unreachable nodes. They do not change the outcome as long as the remaining nodes are a
 * quorum. If no node answers, the cause is more likely in this browser, which does not tell a page why a request
 * failed.
 */
function judgeSilence(findings: readonly Finding[], entry: FleetEntry): readonly Finding[] {
  const live = findings.filter(({ name }) => name.startsWith('live '));
  const answers = live.filter((found) => !isUnreachable(found)).length;
  const needed = entry.fleets.find(({ state }) => state === 'active')?.fleet.quorum ?? live.length;
  // Treat a missing quote like its unreachable node, because a browser gets an appliance's quote only through
  // that node.
  const isDown = ({ name }: Finding) =>
    live.some((found) => isUnreachable(found) && found.name === name.replace(/^image /, 'live '));
  const judged = (result: Result, message: string) =>
    findings.map((found) =>
      isDown(found) && found.result === 'unknown'
        ? finding(found.name, result, message, found.evidence)
        : found,
    );
  if (answers >= needed)
    return judged('noted', 'It does not answer now. The others are enough for the vault to work.');
  if (answers > 0) return judged('unknown', 'It does not answer now, and too few others do.');
  // For a development fleet it is enough to note this, because the verdict says anyway that it protects
  // nothing.
  if (hasDevelopmentFleet(entry))
    return judged('noted', "Not checked. Browsers do not know a development vault's certificates.");
  return judged('unknown', "This browser reached none of the vault's computers.");
}

/** Reads the previous entry from the log. It is the right one if its digest is the one that the entry names. */
async function previousOf(
  { previous, sequence }: FleetEntry,
  size: number,
  log: LogSource | undefined,
): Promise<FleetEntry | undefined> {
  if (log === undefined || sequence === 1) return undefined;
  try {
    for await (const leaf of readLeaves(log, size)) {
      const { entry } = parseSignedEntry(fromUtf8(leaf));
      if (entry.digest === previous) return entry;
    }
  } catch {
    // Ignore the error. The previous entry is only used to list changes, and the page says that it could not
    // be read.
  }
  return undefined;
}

// The trust anchor for a bundle: a root that the user trusts already, or one that still has to be confirmed.

interface Anchor {
  /** The text of a root.json. */
  readonly text: string;
  /**
   * True if the root came from the party that is being checked. (Attack: whoever answers at the address makes up a
   * consistent root, log and fleet.) A user who compares the safety number can still trust the statements that the
   * nodes signed with their own keys.
   */
  readonly borrowed: boolean;
}

/** Returns the digest by which a link names a root. A final line feed does not change it. */
const rootDigest = (text: string): Id => hash(utf8(text.trimEnd()));

/**
 * Chooses the root to verify with.
 * @param file root.json, if the user chose one
 * @param wanted the digest that a link names
 * @returns undefined if there is no root, or none with the wanted digest
 */
function anchorFor(
  { files }: Pick<Found, 'files'>,
  file: string | undefined,
  wanted: Id | undefined,
): Anchor | undefined {
  if (file !== undefined) return { text: file, borrowed: false };
  const published = [...files]
    .flatMap(([path, bytes]) => {
      const [, version] = /^roots\/([0-9]+)[.]root[.]json$/.exec(path) ?? [];
      return version === undefined ? [] : [{ version: Number(version), text: fromUtf8(bytes) }];
    })
    .sort((root, other) => root.version - other.version);
  const found =
    wanted === undefined ? published[0] : published.find(({ text }) => rootDigest(text) === wanted);
  return found && { text: found.text, borrowed: wanted === undefined };
}
