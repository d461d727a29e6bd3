/**
 * Cosigns checkpoints with the witness key. It signs only after the checkpoint is stored durably as the
 * latest of its log. So even if it is killed at any instruction, it never cosigns two trees of one size, or a
 * smaller tree after a larger one (c2sp.org/tlog-witness, "add-checkpoint"). It reads the stored record again
 * for every request. A copy in the token (rollback-guard.ts) detects a rollback of that record.
 *
 * With an ML-DSA-44 key (keys/ml-dsa.ts) it cosigns each checkpoint twice, and signs subtrees of such
 * checkpoints.
 *
 *   cosigned/<SHA-256 of the origin, hex>/latest.json   {"origin", "size", "root"}: written before the key signs
 *   cosigned/<SHA-256 of the origin, hex>/checkpoint    public: the checkpoint, signed by the log and cosigned by us
 */

import { type Mutex, oneAtATime } from '#platform/system';
import { alarm, type Clock, fail, fromBase64, type Id, toBase64, utf8 } from '#protocol/base';
import { formatNote, type NoteSignature, type SignBytes, signaturesOf, type Vkey } from '#protocol/notes';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { cosign, type TreeHead, wholeTree } from '#protocol/tlog';
import type { Files } from '../files.ts';
import type { MlDsaKey } from '../keys/ml-dsa.ts';
import {
  type AddCheckpoint,
  EMPTY_TREE,
  parseAddCheckpoint,
  type Refusal,
  refusalOf,
  type WitnessedLog,
} from './add-checkpoint.ts';
import { type RollbackGuard, requireNoRollback } from './rollback-guard.ts';
import { parseSignSubtree, subtreeRefusalOf } from './sign-subtree.ts';

export interface CosignerOptions {
  /** The witness's Ed25519 cosignature key (signed-note type 0x04). */
  readonly vkey: Vkey;
  /** Signs with the witness key in the token. */
  readonly sign: SignBytes;
  readonly mlDsa?: MlDsaKey | undefined;
  readonly logs: readonly WitnessedLog[];
  readonly files: Files;
  /** The token's copy of the record of cosigned trees. */
  readonly rollbackGuard: RollbackGuard;
  readonly clock: Clock;
  /**
   * Called with a signed checkpoint whose tree does not contain the one that the log signed before. That may
   * prove two histories.
   */
  readonly onInconsistent: (checkpoint: string, latest: TreeHead, why: string) => void;
}

/** The cosignatures, or the refusal. For a checkpoint, the first is that of the witness key in the token. */
export type CosignResult = { readonly lines: readonly [NoteSignature, ...NoteSignature[]] } | Refusal;

const record = v.strictObject({ origin: v.string(), size: v.int(0), root: v.string() });

export class Cosigner {
  readonly vkey: Vkey;
  readonly #options: CosignerOptions;
  readonly #logs: ReadonlyMap<string, { readonly log: WitnessedLog; readonly inTurn: Mutex }>;

  constructor(options: CosignerOptions) {
    this.vkey = options.vkey;
    this.#options = options;
    this.#logs = new Map(options.logs.map((log) => [log.origin, { log, inTurn: oneAtATime() }]));
  }

  /**
   * Handles the body of a request.
   * @throws `malformed`, `too-large`; errors of the token
   */
  async addCheckpoint(body: string): Promise<CosignResult> {
    return await this.cosign(parseAddCheckpoint(body));
  }

  /**
   * Cosigns a checkpoint if the specification allows it. No other request for this log runs between the check and
   * the write of the record.
   */
  async cosign(request: AddCheckpoint): Promise<CosignResult> {
    const witnessed = this.#logs.get(request.checkpoint.origin);
    if (witnessed === undefined) return refusalOf(request, undefined, EMPTY_TREE) as Refusal;
    return await witnessed.inTurn(async () => {
      const { log } = witnessed;
      const latest = await this.latest(log.origin);
      const refusal = refusalOf(request, log, latest);
      if (refusal?.status === 422)
        this.#options.onInconsistent(formatNote(request.note), latest, refusal.why);
      if (refusal !== undefined) return refusal;
      const { clock, sign, mlDsa, files, rollbackGuard } = this.#options;
      requireNoRollback(log.origin, latest, await rollbackGuard.latest(log.origin));
      await this.#record(request);
      await rollbackGuard.record(log.origin, request.checkpoint);
      const { note } = request;
      const seconds = Math.floor(clock() / 1000);
      const line = await cosign(note.text, this.vkey, seconds, sign);
      const lines =
        mlDsa === undefined
          ? ([line] as const)
          : ([line, mlDsa.cosign(wholeTree(request.checkpoint), seconds)] as const);
      const signatures = [...log.vkeys.flatMap((vkey) => signaturesOf(note, vkey).slice(0, 1)), ...lines];
      await files.write(`${folderOf(log.origin)}/checkpoint`, formatNote({ text: note.text, signatures }));
      return { lines };
    });
  }

  /**
   * Handles the body of a `sign-subtree` request. It records nothing, because the request contains a checkpoint
   * that was recorded before.
   * @throws `malformed`, `too-large`; `not-found` without an ML-DSA-44 key
   */
  signSubtree(body: string): CosignResult {
    const { mlDsa } = this.#options;
    if (mlDsa === undefined)
      return fail('not-found', 'this witness signs no subtrees: its configuration has no keys.mlDsa');
    const request = parseSignSubtree(body);
    const { origin } = request.checkpoint;
    // Sign with the time zero, because the checkpoint may be old: its tree need not be the largest any more.
    return (
      subtreeRefusalOf(request, this.#logs.has(origin), mlDsa.vkey) ?? {
        lines: [mlDsa.cosign({ ...request.subtree, origin }, 0)],
      }
    );
  }

  /** Call this before serving anything. @throws `alarm` if a record is older than the token's copy */
  async requireNoRollback(): Promise<void> {
    for (const origin of this.#logs.keys())
      requireNoRollback(origin, await this.latest(origin), await this.#options.rollbackGuard.latest(origin));
  }

  /** Returns the largest tree of this log that was cosigned, or is about to be. */
  async latest(origin: string): Promise<TreeHead> {
    const bytes = await this.#options.files.read(`${folderOf(origin)}/latest.json`);
    if (bytes === undefined) return EMPTY_TREE;
    const parsed = v.examine(record, parseJson(bytes));
    if (!parsed.success || parsed.output.origin !== origin)
      return alarm('the record of what was cosigned is damaged', { origin });
    return { size: parsed.output.size, root: fromBase64(parsed.output.root) };
  }

  /** Returns the last cosigned checkpoint of the log whose origin has this hash, for monitors. */
  async cosignedCheckpoint(originHash: Id): Promise<string | undefined> {
    return (await this.#options.files.read(`cosigned/${originHash}/checkpoint`))?.toString('utf8');
  }

  /** Resolves when no cosigning is running. */
  async idle(): Promise<void> {
    await Promise.all([...this.#logs.values()].map(({ inTurn }) => inTurn.idle()));
  }

  async #record({ checkpoint: { origin, size, root } }: AddCheckpoint): Promise<void> {
    const text = JSON.stringify({ origin, size, root: toBase64(root) } satisfies v.Input<typeof record>);
    await this.#options.files.write(`${folderOf(origin)}/latest.json`, `${text}\n`);
  }
}

const folderOf = (origin: string): string => `cosigned/${hash(utf8(origin))}`;

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    return undefined;
  }
}
