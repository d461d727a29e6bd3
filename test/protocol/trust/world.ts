/**
 * A whole small world around one deployment, for tests of any folder: both sides' root keys, entry-signing keys, a
 * log with its witness, an operator, two cosigners, and a fleet of three nodes. Keys are in software and
 * made from fixed seeds; they replace those in tokens. What the honest ones would never do is done by an
 * override.
 *
 *   const world = new World();
 *   await world.publish();                                   // the first entry, in the log
 *   const bundle = await world.bundle();                     // cosigned by all, fresh at NOW_MS
 *   verifyBundle(bundle.line, world.options())               // trusted
 *   verifyBundle((await world.bundle({ cosigners: [world.witness] })).line, world.options())   // not countersigned
 */
import { assembleRoot, makeRoot, type RootPlan } from '../../../src/operator/ceremony/plans/make-root.ts';
import { verifyEd25519WithOpenSsl } from '../../../src/platform/openssl/ed25519.ts';
import { type Id, NO_ID, toHex } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import {
  type EntryFleet,
  type EntryNode,
  type FleetEntry,
  makeEntry,
} from '../../../src/protocol/fleet/entry.ts';
import { signWithUnlock, verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { checkpointText } from '../../../src/protocol/tlog/checkpoint.ts';
import { cosign } from '../../../src/protocol/tlog/cosignature.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { inclusionProof, MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, type NoteSignature, signNote } from '../../../src/protocol/tlog/note.ts';
import { formatProof } from '../../../src/protocol/tlog/proof.ts';
import { type Bundle, makeBundle } from '../../../src/protocol/trust/bundle.ts';
import { isoTime } from '../../../src/protocol/trust/entry-rules.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import {
  entryText,
  lastSignedBy,
  makeSignedEntry,
  nodeSignature,
  nodeStatement,
  type SignedEntry,
  signingFleets,
} from '../../../src/protocol/trust/signed-entry.ts';
import type { VerifyBundleOptions } from '../../../src/protocol/trust/verdict.ts';
import { entryFleet, publicKey } from '../fleet/entries.ts';
import { cosignatureKey, ed25519Key, type LogKey, noteKey } from '../tlog/keys.ts';

// As the CLI does.
verifyEd25519WithOpenSsl();

export const NAMESPACE = 'example.org/vault';
export const NOW_MS = Date.UTC(2026, 5, 15, 12);

export interface RootKey {
  readonly publicKey: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
}

export const rootKey = (seed: string): RootKey => ed25519Key(`root ${seed}`);

type FleetValue = Parameters<typeof makeEntry>[0]['fleets'][number];
type EntryValue = Parameters<typeof makeEntry>[0];

/**
 * A fleet that passes every check: its nodes are independent, and its tokens are not simulated. Node i has
 * the private keys from + 2i and from + 2i + 1.
 */
export function goodFleet(size = 3, from = 1, namespace = NAMESPACE): FleetValue {
  const fleet = entryFleet(namespace, size, from);
  const token = { model: 'Example HSM', class: 'device' as const, simulated: false };
  return {
    ...fleet,
    nodes: fleet.nodes.map((node, i) => ({ ...node, operator: `Operator ${i + 1}`, token })),
  };
}

/** The same fleet without the signatures of these nodes. They last signed the entry with this digest. */
export function without(fleet: FleetValue, signed: Id, ...at: readonly number[]): FleetValue {
  return { ...fleet, absent: at.map((i) => ({ node: fleet.nodes[i]!.id as Id, signed })) };
}

/** The private keys of `entryFleet` are small numbers. */
const PRIVATE_KEYS = new Map(Array.from({ length: 200 }, (_, i) => [toHex(publicKey(i + 1)), i + 1]));

/** Signs as a node's token does with its identity key. */
export function signAsNode(node: EntryNode, bytes: Uint8Array): Uint8Array {
  const scalar = new Uint8Array(32);
  new DataView(scalar.buffer).setUint32(28, PRIVATE_KEYS.get(toHex(node.identityKey))!);
  return signWithUnlock(new Secret(scalar), bytes);
}

/** The signature of an honest node. If it is absent, the one that it gave before. */
export function honestNode(node: EntryNode, fleet: EntryFleet, entry: FleetEntry): Uint8Array {
  return signAsNode(node, nodeStatement({ digest: lastSignedBy(fleet, node) ?? entry.digest }, fleet, node));
}

export interface EntrySigners {
  readonly release?: readonly LogKey[];
  /** Which nodes sign, and any signature that replaces a node's own. */
  readonly nodes?: (node: EntryNode, fleet: EntryFleet, entry: FleetEntry) => Uint8Array | undefined;
}

export interface BundleFaults {
  /** The signed entry in the bundle, if it is not the proven one. */
  readonly entry?: string;
  /** The leaf that the proof is for. By default the last one. */
  readonly index?: number;
  /** The size of the tree in which the leaf is proven. By default the whole tree. */
  readonly size?: number;
  readonly log?: LogKey;
  readonly origin?: string;
  readonly cosigners?: readonly LogKey[];
  readonly cosignedAtMs?: number;
  /** One more cosigner, whose clock is a day ahead. */
  readonly ahead?: World['witness'];
  readonly roots?: readonly string[];
}

export class World {
  readonly namespace = NAMESPACE;
  readonly operatorRoots = [rootKey('operator 1'), rootKey('operator 2')];
  readonly witnessRoots = [rootKey('witness 1'), rootKey('witness 2')];
  readonly release = [
    noteKey('release-1.example.org'),
    noteKey('release-2.example.org'),
    noteKey('release-3.example.org'),
  ];
  readonly log = noteKey('log.witness.example/holdfast');
  readonly witness = cosignatureKey('witness.example');
  readonly operator = cosignatureKey('operator.example.org');
  readonly cosigners = [cosignatureKey('third.example.net'), cosignatureKey('fourth.example.com')];
  readonly tree = new MemoryTree();
  readonly leaves: SignedEntry[] = [];
  /** All versions of the root. Clients pin the first one. */
  readonly roots: string[] = [this.makeRoot({}, [...this.operatorRoots, ...this.witnessRoots])];

  rootPlan(overrides: Partial<RootPlan> = {}): RootPlan {
    return {
      version: 1,
      expires: '2028-01-01T00:00:00Z',
      namespace: NAMESPACE,
      operatorRootKeys: this.operatorRoots.map((one) => one.publicKey),
      witnessRootKeys: this.witnessRoots.map((one) => one.publicKey),
      threshold: 3,
      release: { threshold: 2, keys: this.release.map((one) => one.vkey.text) },
      log: this.log.vkey.text,
      witness: this.witness.vkey.text,
      operator: this.operator.vkey.text,
      cosigners: this.cosigners.map((one) => one.vkey.text),
      ...overrides,
    };
  }

  /** Makes a root, signed by the first three of these keys. */
  makeRoot(overrides: Partial<RootPlan>, signers: readonly RootKey[]): string {
    const bytes = makeRoot(this.rootPlan(overrides));
    return assembleRoot(
      bytes,
      signers.slice(0, 3).map(({ publicKey, sign }) => ({ publicKey, signature: sign(bytes) })),
    );
  }

  /** Makes the next root, signed by both sides. Later bundles contain it. */
  rotate(overrides: Partial<RootPlan>): string {
    const next = this.makeRoot({ ...overrides, version: this.roots.length + 1 }, [
      ...this.operatorRoots,
      ...this.witnessRoots,
    ]);
    openRoot(next);
    this.roots.push(next);
    return next;
  }

  entry(overrides: Partial<EntryValue> = {}): FleetEntry {
    const previous = this.leaves.at(-1)?.entry;
    return makeEntry({
      namespace: NAMESPACE,
      sequence: (previous?.sequence ?? 0) + 1,
      previous: previous?.digest ?? NO_ID,
      validFrom: isoTime(NOW_MS - DAY_MS),
      validUntil: isoTime(NOW_MS + 200 * DAY_MS),
      fleets: [goodFleet()],
      ...overrides,
    });
  }

  /** Signs an entry with two entry-signing keys and with every node that must sign. */
  async sign(
    entry: FleetEntry,
    { release = this.release.slice(0, 2), nodes = honestNode }: EntrySigners = {},
  ): Promise<SignedEntry> {
    const signatures: NoteSignature[] = [];
    for (const { vkey, sign } of release) signatures.push(await signNote(entryText(entry), vkey, sign));
    for (const fleet of signingFleets(entry)) {
      for (const node of fleet.nodes) {
        const signature = nodes(node, fleet, entry);
        if (signature !== undefined) signatures.push(nodeSignature(fleet, node, signature));
      }
    }
    return makeSignedEntry(entry, signatures);
  }

  /** Makes, signs and logs an entry. */
  async publish(overrides: Partial<EntryValue> = {}, signers: EntrySigners = {}): Promise<SignedEntry> {
    const signed = await this.sign(this.entry(overrides), signers);
    this.append(signed);
    return signed;
  }

  append(signed: SignedEntry): void {
    this.tree.append(leafHash(signed.leaf));
    this.leaves.push(signed);
  }

  /** Everybody who cosigns an honest log, with the one cosigner that the default policy requires. */
  get defaultSigners(): readonly LogKey[] {
    return [this.witness, this.operator, ...this.cosigners.slice(0, 1)];
  }

  async checkpoint(faults: BundleFaults = {}): Promise<string> {
    const {
      size = this.tree.size,
      log = this.log,
      origin = this.log.vkey.name,
      cosigners = this.defaultSigners,
    } = faults;
    const text = checkpointText({ origin, size, root: await treeRoot(size, this.tree.read) });
    const signatures = [await signNote(text, log.vkey, log.sign)];
    const seconds = Math.floor((faults.cosignedAtMs ?? NOW_MS - DAY_MS) / 1000);
    for (const { vkey, sign } of cosigners) signatures.push(await cosign(text, vkey, seconds, sign));
    if (faults.ahead)
      signatures.push(await cosign(text, faults.ahead.vkey, (NOW_MS + DAY_MS) / 1000, faults.ahead.sign));
    return formatNote({ text, signatures });
  }

  async bundle(faults: BundleFaults = {}): Promise<Bundle> {
    const { size = this.tree.size, index = size - 1, roots = this.roots.slice(1) } = faults;
    const hashes = await inclusionProof(index, size, this.tree.read);
    const proof = formatProof({ index, hashes, checkpoint: await this.checkpoint(faults) });
    return makeBundle({ entry: faults.entry ?? this.leaves[index]!.text, proof, roots });
  }

  options(overrides: Partial<VerifyBundleOptions> = {}): VerifyBundleOptions {
    return {
      roots: this.roots[0]!,
      policy: { minCosigners: 1, allowSimulated: false },
      nowMs: NOW_MS,
      purpose: { kind: 'register' },
      verify: verifyP256,
      ...overrides,
    };
  }
}
