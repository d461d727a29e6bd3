/**
 * Tests that a spare token can restore a fleet snapshot: it decrypts every part, and opens each share of its site.
 */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { fastVerify } from '#platform/openssl';
import { encodeText, signedStatement } from '#protocol/api';
import { equalBytes, fail, type Id, isoSeconds } from '#protocol/base';
import { readSnapshot, type SnapshotFile } from '#protocol/fleet-snapshots';
import type { Proof } from '#protocol/member';
import { drillShareOf } from '#protocol/spares';
import { signMessage, tryVerify } from '#protocol/statements';
import { verifyProvenRegistration } from '#protocol/votes';
import type { OpenConfig } from '../pkcs11/binding/find.ts';
import { findKey, publicKey } from '../pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { sign } from '../pkcs11/keys/sign.ts';
import { evaluateShare } from '../pkcs11/shares/client-share.ts';
import { SnapshotCipher } from '../pkcs11/shares/snapshot-cipher.ts';
import { type DrillResult, openerOf, shareTrial, withSession } from './drill.ts';

export interface SnapshotDrill extends DrillResult {
  readonly fleet: Id;
  readonly snapshot: Id;
  readonly taken: string;
  /** `node/drilled` as JSON, unless the drill has shown a fault of the spare. */
  readonly receipt?: string;
}

type Trial = ReturnType<typeof shareTrial>;
/**
 * In ascending order of precedence: if parts differ on one registration, the outcome that is later in this
 * list counts.
 */
const OUTCOMES = ['lacking', 'failed', 'opened', 'unneeded'] as const;
type Outcome = (typeof OUTCOMES)[number];

/** @throws `share-refused` if the snapshot is for other tokens; the errors of `readSnapshot` and of the token */
export function drillSnapshot(config: OpenConfig, lines: AsyncIterable<string>): Promise<SnapshotDrill> {
  return withSession(config, undefined, async (session, suite) => {
    const file = await readSnapshot(lines, fastVerify());
    const opener = openerOf(session, suite);
    const own = publicKey(session, NODE_KEYS.sealing);
    const { node } =
      file.recipients.find(({ to }) => equalBytes(to, own)) ??
      fail('share-refused', 'this token was no spare of the fleet when the snapshot was taken');
    async function* proofs(): AsyncGenerator<Proof> {
      let cipher: SnapshotCipher | undefined;
      for await (const { part, index, page } of file.pages) {
        if (cipher === undefined || index === 0)
          cipher = await SnapshotCipher.open(part.key, node, (call, element) =>
            evaluateShare(opener, call, element),
          );
        yield* cipher.decrypt(index, page);
      }
    }
    const { fleet, nodes } = file.entryFleet;
    const tried = await tryShares(file, node, proofs(), shareTrial(session, suite));
    const counts = { ...tried, lacking: tried.lacking + file.lostRecords };
    const stated = {
      fleet: fleet.id,
      signer: node,
      snapshot: file.digest,
      time: BigInt(file.takenMs / 1000),
      ...counts,
    };
    const signed = signMessage('node/drilled', stated, (bytes) =>
      sign(session, findKey(session, NODE_KEYS.identity), NODE_KEYS.identity.kind, bytes),
    );
    // Missing copies fail the drill only if no share opens, because any depositor can make one share lack its
    // copy.
    const hasPassed = counts.failed === 0 && (counts.opened > 0 || counts.lacking === 0);
    return {
      site: nodes.find(({ id }) => id === node)?.name ?? node,
      ...counts,
      fleet: fleet.id,
      snapshot: file.digest,
      taken: isoSeconds(file.takenMs),
      ...(hasPassed && { receipt: encodeText(signedStatement, signed) }),
    };
  });
}

/**
 * Feeds the next lines of a snapshot to a drill. An empty array means the end, and only that call returns the
 * result.
 */
export type DrillFeed = (lines: readonly string[]) => Promise<SnapshotDrill | undefined>;

/** Begins a drill that gets the snapshot in pieces, for an appliance, which has no room for the file. */
export function beginDrill(config: OpenConfig): DrillFeed {
  const pipe = new PassThrough({ objectMode: true });
  const result = drillSnapshot(config, pipe);
  // Avoid an unhandled rejection. The next call reports the error.
  result.catch(() => undefined);
  return async (lines) => {
    for (const line of lines) if (!pipe.write(line)) await Promise.race([result, once(pipe, 'drain')]);
    if (lines.length > 0) return undefined;
    pipe.end();
    return result;
  };
}

/** Counts each slot once, with its latest registration in any part. */
async function tryShares(
  { entryFleet: { fleet } }: SnapshotFile,
  node: Id,
  proofs: AsyncIterable<Proof>,
  tryShare: Trial,
): Promise<Omit<DrillResult, 'site'>> {
  const verifier = { fleet, verify: fastVerify() };
  const slots = new Map<Id, { readonly generation: number; readonly outcome: Outcome }>();
  const outcomeOf = (proof: Proof): Outcome => {
    const share = drillShareOf(fleet, node, proof);
    return share ? tryShare(node, share) : 'lacking';
  };
  for await (const proof of proofs) {
    const registration = tryVerify(
      () => proof.activeRegistration && verifyProvenRegistration(verifier, proof.activeRegistration),
    );
    if (registration === undefined) continue;
    const { slot, generation, core } = registration;
    const known = slots.get(slot) ?? { generation, outcome: 'lacking' };
    const before = generation === known.generation ? known.outcome : 'lacking';
    if (generation < known.generation || before === 'opened') continue;
    const outcome = core.tombstone || proof.lock ? 'unneeded' : outcomeOf(proof);
    if (OUTCOMES.indexOf(outcome) >= OUTCOMES.indexOf(before)) slots.set(slot, { generation, outcome });
  }
  const count = (wanted: Outcome): number =>
    [...slots.values()].filter(({ outcome }) => outcome === wanted).length;
  return { opened: count('opened'), failed: count('failed'), lacking: count('lacking') };
}
