/**
 * A log of fleet entries. It checks an entry against the policy, records the new head, publishes the tiles,
 * signs the checkpoint, gets the cosignatures of this witness and of cosigners, and takes the operator's.
 * It handles one request at a time.
 *
 *   policy -> head (durable) -> tiles -> sign -> cosign -> checkpoint -> cosigners -> checkpoint
 *
 * After a crash at any arrow, it continues from the recorded head. So no index ever has two entries, and
 * no size two trees. The listeners call it through `LogPort` and `SubmitPort`.
 */

import { oneAtATime } from '#platform/system';
import { headPrefix } from '#protocol/attestation';
import { alarm, type Clock, equalBytes, fail, HoldfastError, type Id, utf8 } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import {
  formatNote,
  type Note,
  type NoteSignature,
  type SignBytes,
  signaturesOf,
  signNote,
  type Vkey,
} from '#protocol/notes';
import { tryVerify, type Verify } from '#protocol/statements';
import {
  checkpointText,
  consistencyProof,
  cosignatureTime,
  leafHash,
  type MemoryTree,
  parseCheckpoint,
  treeRoot,
} from '#protocol/tlog';
import { parseSignedEntry, type SignedEntry } from '#protocol/trust';
import { approvalIdsIn } from '../../rules/changes.ts';
import { heartbeatText } from '../../rules/heartbeat.ts';
import type { Tile } from '../../tiles/tile.ts';
import { isApproved } from '../admission/approvals.ts';
import type { AttestationRoots } from '../admission/attestation.ts';
import { filesOf } from '../admission/evidence.ts';
import { type FetchLimits, fetchEvidence } from '../admission/fetch.ts';
import {
  evaluatePolicy,
  firstFailed,
  isAdmitted,
  NOT_APPROVED,
  type PolicyContext,
  type PolicyResult,
  publishedItems,
} from '../admission/policy.ts';
import type { Cosigner } from '../cosigner/cosigner.ts';
import type { Files } from '../files.ts';
import type { LogMetrics, LogPort, SubmitPort, Submitted } from '../http/ports.ts';
import { countersignatureOf, withSignatures } from './checkpoint-file.ts';
import type { RemoteCosigners } from './cosigners.ts';
import { writeHead } from './head.ts';
import { recoverLog } from './recover.ts';
import type { LogRoots } from './roots.ts';
import { CHECKPOINT, publishTiles, readTile, removePartialTiles } from './tiles.ts';

export interface LogOptions {
  /** The log's Ed25519 key (signed-note type 0x01). Its name is the log's origin. */
  readonly vkey: Vkey;
  readonly sign: SignBytes;
  readonly roots: Pick<LogRoots, 'newest' | 'logKeys' | 'replaced' | 'text' | 'follow'>;
  /** This witness, which cosigns this log. */
  readonly cosigner: Cosigner;
  readonly cosigners: RemoteCosigners;
  readonly files: Files;
  readonly clock: Clock;
  readonly verify: Verify;
  readonly measurements: readonly Id[] | undefined;
  readonly attestationRoots: AttestationRoots;
  readonly evidence: FetchLimits;
  /** Called when the log stops. Only a new process can continue. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * The operator's countersignature triggers a renewal of the other cosignatures only if they are older than this.
 */
const RENEW_AFTER_MS = 60_000;

export class TransparencyLog implements LogPort, SubmitPort {
  readonly #options: LogOptions;
  readonly #tree: MemoryTree;
  readonly #leaves: Uint8Array[];
  readonly #entries: FleetEntry[];
  readonly #inTurn = oneAtATime();
  /** Number of refused entries since the start, by the first item that they failed. */
  readonly #refusals = new Map<string, number>(publishedItems.map(({ item }) => [item, 0]));
  #published: Note | undefined;
  #cosignedMs = Number.NEGATIVE_INFINITY;
  #failed: unknown;

  private constructor(
    options: LogOptions,
    { tree, leaves, entries, published }: Awaited<ReturnType<typeof recoverLog>>,
  ) {
    this.#options = options;
    this.#tree = tree;
    this.#leaves = [...leaves];
    this.#entries = [...entries];
    this.#published = published?.note;
  }

  /**
   * Opens the log and finishes what a crash interrupted. @throws `alarm` if it is not the log that was signed
   */
  static async open(options: LogOptions): Promise<TransparencyLog> {
    const { files, vkey, cosigner, roots } = options;
    const recovered = await recoverLog(files, roots.logKeys, await cosigner.latest(vkey.name));
    const log = new TransparencyLog(options, recovered);
    await log.#exclusive(() => removePartialTiles(files, 0, log.#tree.size));
    return log;
  }

  async checkpoint(): Promise<string | undefined> {
    const bytes = await this.#options.files.read(CHECKPOINT);
    return bytes?.toString('utf8');
  }

  tile(tile: Tile): Promise<Uint8Array | undefined> {
    return readTile(this.#options.files, tile);
  }

  metrics(): LogMetrics {
    const note = this.#published;
    const { newest } = this.#options.roots;
    const at = (vkey: Vkey) => ({ name: vkey.name, seconds: (note && cosignatureTime(note, vkey)) ?? 0 });
    return {
      entries: this.#tree.size,
      published: note === undefined ? 0 : parseCheckpoint(note.text).size,
      cosigned: [newest.witness, newest.operator, ...newest.cosigners].map(at),
      waiting: this.#entries.at(-1)?.fleets.flatMap(({ waiting = [] }) => waiting) ?? [],
      refused: this.#refusals,
    };
  }

  root(version: number): string | undefined {
    this.#options.roots.follow();
    return this.#options.roots.text(version);
  }

  policy(): object {
    const { roots, vkey, measurements, evidence, attestationRoots } = this.#options;
    const { namespace, version } = roots.newest;
    return {
      type: 'holdfast/admission-policy/v1',
      origin: vkey.name,
      namespace,
      roots: version,
      items: publishedItems,
      measurements: measurements ?? null,
      attestationRoots: [...attestationRoots].map(([format, all]) => ({
        format,
        roots: all.map(({ fingerprint256 }) => fingerprint256),
      })),
      evidenceBytesMax: evidence.bytesMax,
      evidenceLimitMs: evidence.limitMs,
    };
  }

  /**
   * Signs the published checkpoint for a host's nonce, if the change is approved. It does not take the log's
   * lock, so that public requests cannot delay a submission.
   */
  async head(nonce: Id, change: Id): Promise<string> {
    const { files } = this.#options;
    if (!(await isApproved(files, change, this.#entries))) fail('not-allowed', NOT_APPROVED, { change });
    return this.#signed(headPrefix(nonce, change) + this.#checkpointNote().text);
  }

  heartbeat(nonce: Id): Promise<string> {
    const { roots } = this.#options;
    roots.follow();
    return this.#signed(heartbeatText(nonce, roots.newest));
  }

  async #signed(text: string): Promise<string> {
    const { vkey, sign } = this.#options;
    return formatNote({ text, signatures: [await signNote(text, vkey, sign)] });
  }

  submit(text: string): Promise<Submitted> {
    return this.#exclusive(async () => {
      const index = this.#indexOf(text);
      if (index !== undefined) return { index, checkpoint: this.#text(), items: [] };
      const result = await this.#evaluate(text);
      const failed = firstFailed(result);
      if (failed !== undefined) {
        this.#refusals.set(failed.item, (this.#refusals.get(failed.item) ?? 0) + 1);
        return { failed, items: result.items };
      }
      const { signed, items } = result;
      if (signed === undefined || !isAdmitted(result))
        return alarm('an entry without a failed item was not judged as a whole');
      await this.#append(signed);
      return { index: this.#tree.size - 1, checkpoint: this.#text(), items };
    });
  }

  countersign(sent: string): Promise<string> {
    return this.#exclusive(async () => {
      const { roots, clock } = this.#options;
      const published = this.#checkpointNote();
      const line = countersignatureOf(sent, published, roots.newest.operator, clock());
      await this.#write(withSignatures(published, [line]));
      if (clock() - this.#cosignedMs > RENEW_AFTER_MS) await this.#cosign();
      return this.#text();
    });
  }

  /** Renews the cosignatures, including those of cosigners, because clients want recent ones. */
  refresh(): Promise<void> {
    return this.#exclusive(() => this.#cosign());
  }

  async #cosign(): Promise<void> {
    const note = this.#checkpointNote();
    await this.#write(withSignatures(note, [await this.#cosignature(note)]));
    await this.#collectCosignatures();
  }

  async idle(): Promise<void> {
    await this.#inTurn.idle();
  }

  /**
   * Evaluates the policy first without and then with the evidence, so that nothing is fetched for an entry that
   * fails anyway.
   */
  async #evaluate(text: string): Promise<PolicyResult> {
    const { roots, verify, measurements, clock, evidence, attestationRoots } = this.#options;
    const context: PolicyContext = {
      nowMs: clock(),
      admitted: this.#entries,
      root: roots.newest,
      verify,
      measurements: measurements && new Set(measurements),
      attestationRoots,
      approved: await this.#approvedIn(text),
      fetched: undefined,
    };
    const first = evaluatePolicy(text, context);
    if (first.signed === undefined || firstFailed(first) !== undefined) return first;
    return evaluatePolicy(text, {
      ...context,
      fetched: await fetchEvidence(filesOf(first.signed.entry, this.#entries), evidence),
    });
  }

  async #approvedIn(text: string): Promise<ReadonlySet<Id>> {
    const approved = new Set<Id>();
    for (const change of tryVerify(() => approvalIdsIn(parseSignedEntry(text).entry)) ?? [])
      if (await isApproved(this.#options.files, change, this.#entries)) approved.add(change);
    return approved;
  }

  async #append({ leaf, text, entry }: SignedEntry): Promise<void> {
    const { size } = this.#tree;
    const hash = leafHash(leaf);
    await writeHead(this.#options.files, {
      size: size + 1,
      root: await treeRoot(size + 1, this.#tree.withLeaf(hash)),
      entry: text,
    });
    this.#tree.append(hash);
    this.#leaves.push(leaf);
    this.#entries.push(entry);
    await this.#publish();
  }

  /**
   * Publishes the recorded head, unless it is published already. That is needed after an append, a crash, an
   * outage of the token, or a change of the log's key.
   */
  async #publish(): Promise<void> {
    const { files, vkey, sign } = this.#options;
    const before = this.#published && parseCheckpoint(this.#published.text).size;
    const { size } = this.#tree;
    const stored = this.#published;
    if (stored !== undefined && before === size && signaturesOf(stored, vkey).length > 0) return;
    await publishTiles(files, before ?? 0, this.#tree, this.#leaves);
    const text = checkpointText({ origin: vkey.name, size, root: await treeRoot(size, this.#tree.read) });
    // Keep the existing cosignatures if the tree is the same, because they stay valid.
    const note = {
      text,
      signatures: [await signNote(text, vkey, sign), ...(stored?.text === text ? stored.signatures : [])],
    };
    await this.#write(withSignatures(note, [await this.#cosignature(note)]));
    await removePartialTiles(files, before ?? 0, size);
    await this.#collectCosignatures();
  }

  /** Cosigns the checkpoint with this witness's own key. The cosigner's record says which tree it cosigned last. */
  async #cosignature(note: Note): Promise<NoteSignature> {
    const { cosigner, vkey, clock } = this.#options;
    const checkpoint = parseCheckpoint(note.text);
    const { size: old } = await cosigner.latest(vkey.name);
    if (old > checkpoint.size)
      return alarm('this witness cosigned a larger tree of its own log', {
        cosigned: old,
        size: checkpoint.size,
      });
    const proof = await consistencyProof(old, checkpoint.size, this.#tree.read);
    const cosigned = await cosigner.cosign({ old, proof, note, checkpoint });
    if (!('lines' in cosigned))
      return alarm(`this witness does not cosign its own log: ${cosigned.why}`, { size: checkpoint.size });
    this.#cosignedMs = clock();
    return cosigned.lines[0];
  }

  async #collectCosignatures(): Promise<void> {
    const note = this.#checkpointNote();
    const { size, read } = this.#tree;
    const lines = await this.#options.cosigners.cosign({
      text: note.text,
      checkpoint: formatNote(note),
      size,
      read,
      leaves: this.#leaves,
    });
    if (lines.length > 0) await this.#write(withSignatures(note, lines));
  }

  async #write({ text, signatures }: Note): Promise<void> {
    const { replaced } = this.#options.roots;
    const note = {
      text,
      signatures: signatures.filter(
        (line) => !replaced.some((key) => signaturesOf({ signatures: [line] }, key).length > 0),
      ),
    };
    await this.#options.files.write(CHECKPOINT, formatNote(note));
    this.#published = note;
  }

  #checkpointNote(): Note {
    return this.#published ?? alarm('a log that is open has a checkpoint');
  }

  #text(): string {
    return formatNote(this.#checkpointNote());
  }

  /** Finds an entry that is in the log already. The operator repeats a submission if the answer was lost. */
  #indexOf(text: string): number | undefined {
    const index = this.#leaves.findLastIndex((leaf) => equalBytes(leaf, utf8(text)));
    return index < 0 ? undefined : index;
  }

  /**
   * Runs one request at a time, after publishing the recorded head. An error without a code comes from the
   * disk, and stops the log: it is then unknown whether a new head was recorded, and only a restart can tell.
   */
  #exclusive<T>(run: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      if (this.#failed !== undefined) return alarm('the disk of the log failed: restart this witness');
      try {
        this.#options.roots.follow();
        await this.#publish();
        return await run();
      } catch (error) {
        if (!(error instanceof HoldfastError) || error.code === 'alarm') {
          this.#failed = error;
          this.#options.onFailure(error);
        }
        throw error;
      }
    });
  }
}
