/** A log with its keys and its cosigned checkpoints. It admits anything: fleet.ts has the honest witness. */
import type { WaitProof } from '../../../src/appliance/custody/gate.ts';
import { type Challenge, merkleProofs } from '../../../src/operator/appliance/wait-proof.ts';
import { type Id, utf8 } from '../../../src/protocol/base/bytes.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import { checkpointText } from '../../../src/protocol/tlog/checkpoint.ts';
import { cosign } from '../../../src/protocol/tlog/cosignature.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { changeIdsIn, headPrefix } from '../../../src/protocol/trust/changes.ts';
import { cosignatureKey, type LogKey, noteKey } from '../../protocol/tlog/keys.ts';
import { type RootKey, rootKey, World } from '../../protocol/trust/world.ts';

export interface LogKeys {
  readonly rootKey: RootKey;
  readonly log: LogKey;
  readonly witness: LogKey;
  readonly cosigners: readonly LogKey[];
}

const keysOf = (owner: string): LogKeys => ({
  rootKey: rootKey(owner),
  log: noteKey('log.example', owner),
  witness: cosignatureKey('witness.example', owner),
  cosigners: ['first.example', 'second.example'].map((name) => cosignatureKey(name, owner + name)),
});
export const HONEST = keysOf('the partners');
/** Keys of the operator, with the same names. */
export const IMITATED = keysOf('the operator');
export const STANDBY: LogKeys = { ...keysOf('the standby'), cosigners: HONEST.cosigners };

const world = new World();

export function rootOf({ rootKey: key, log, witness, cosigners }: LogKeys, version = 1): string {
  const partners = {
    log: log.vkey.text,
    witness: witness.vkey.text,
    cosigners: cosigners.map(({ vkey }) => vkey.text),
  };
  return world.makeRoot({ ...partners, version, witnessRootKeys: [key.publicKey] }, [
    ...world.operatorRoots,
    key,
  ]);
}

/** No gate reads an entry's signatures. */
export const leafOf = ({ line }: FleetEntry): string => `${line}\n\n— operator AAAAAAA=\n`;

export class ModelLog {
  readonly keys: LogKeys;
  root: string;
  entries: FleetEntry[] = [];
  checkpoints: { size: number; text: string }[] = [];

  constructor(keys: LogKeys) {
    this.keys = keys;
    this.root = rootOf(keys);
  }

  /** A copy of the first entries, under other keys. */
  fork(keys = this.keys, size = this.entries.length): ModelLog {
    const checkpoints = this.checkpoints.filter((one) => one.size <= size);
    return Object.assign(new ModelLog(keys), { entries: this.entries.slice(0, size), checkpoints });
  }

  async cosign(
    seconds: number,
    by = [this.keys.witness, ...this.keys.cosigners],
    origin?: string,
  ): Promise<void> {
    const text = await this.#checkpoint(origin);
    const signatures = await Promise.all(by.map(({ vkey, sign }) => cosign(text, vkey, seconds, sign)));
    this.checkpoints.push({ size: this.entries.length, text: formatNote({ text, signatures }) });
  }

  /** The index from which all entries list the change, or else the last one. */
  listedFrom(change: Id): number {
    const gap = this.entries.findLastIndex((entry) => !changeIdsIn(entry).includes(change));
    return Math.min(gap + 1, this.entries.length - 1);
  }

  /** @param first the first entry to show @param since checkpoints of larger trees than this are shown */
  async proof(
    change: Id,
    { nonce, size }: Challenge,
    first = this.listedFrom(change),
    since = first,
  ): Promise<WaitProof> {
    const text = headPrefix(nonce, change) + (await this.#checkpoint());
    const head = formatNote({
      text,
      signatures: [await signNote(text, this.keys.log.vkey, this.keys.log.sign)],
    });
    const checkpoints = this.checkpoints.filter((one) => one.size > since).map((one) => one.text);
    const seen = Math.min(size, this.entries.length);
    return { root: this.root, head, ...(await merkleProofs(this.#leaves, first, checkpoints, seen)) };
  }

  get #leaves(): Uint8Array[] {
    return this.entries.map((entry) => utf8(leafOf(entry)));
  }

  async #checkpoint(origin = this.keys.log.vkey.name): Promise<string> {
    const tree = new MemoryTree();
    for (const leaf of this.#leaves) tree.append(leafHash(leaf));
    return checkpointText({ origin, size: tree.size, root: await treeRoot(tree.size, tree.read) });
  }
}
