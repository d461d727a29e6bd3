/**
 * An operator's context in the world of test/protocol/trust. Its log and its nodes answer in this process,
 * honestly unless a test says otherwise. The operator's state is a real folder. Every call is counted, and
 * any call can be the last.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodesPort } from '../../src/operator/clients/nodes.ts';
import type { WitnessPort } from '../../src/operator/clients/witness.ts';
import type { OperatorContext, Progress } from '../../src/operator/publish/context.ts';
import type { PlannedFleet } from '../../src/operator/publish/draft.ts';
import { OperatorState } from '../../src/operator/publish/state.ts';
import { concatBytes, toId } from '../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { cosign } from '../../src/protocol/tlog/cosignature.ts';
import {
  formatNote,
  type Note,
  type NoteSignature,
  parseNote,
  signNote,
} from '../../src/protocol/tlog/note.ts';
import { openRoot } from '../../src/protocol/trust/root-chain.ts';
import {
  entryText,
  nodeStatement,
  parseSignedEntry,
  signerOf,
} from '../../src/protocol/trust/signed-entry.ts';
import { encodeEntries, tileBytes } from '../../src/transparency/tiles/tile.ts';
import { goodFleet, NOW_MS, signAsNode, World } from '../protocol/trust/world.ts';

export class Interrupted extends Error {}

export const ATTESTATION = {
  format: 'example',
  digest: toId('a7'.repeat(32)),
  url: 'https://example.org/key.pem',
};

/** A fleet as a transcript gives it. Each one has its own addresses. */
export function planned(size = 3, from = 1): PlannedFleet {
  const { state: _, since: __, ...fleet } = goodFleet(size, from);
  return {
    ...fleet,
    nodes: fleet.nodes.map((node) => ({
      ...node,
      attestation: ATTESTATION,
      url: node.url.replace('example.org', `fleet-${from}.example.org`),
    })),
  };
}

export class TestOperator {
  readonly world = new World();
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-operator-'));
  readonly state = new OperatorState(this.folder);
  readonly told: Progress[] = [];
  fleets: readonly PlannedFleet[] = [planned()];
  nowMs = NOW_MS;
  isReleaseUnattended = false;
  /** How many calls succeed before one is interrupted. */
  stepsLeft = Number.POSITIVE_INFINITY;
  steps = 0;
  /** Everybody who cosigns besides the operator. */
  cosigners = [this.world.witness, this.world.cosigners[0]!];
  /** What the log shows instead of its checkpoint and leaves. */
  shown: { checkpoint?: string | undefined; leaf?: (index: number) => Uint8Array | undefined } = {};
  /** The text of the checkpoint that was countersigned last. */
  countersigned: string | undefined;
  /** What each node serves, by its URL. */
  readonly served = new Map<string, string>();
  /** How often each node signed. */
  readonly signatures = new Map<string, number>();
  readonly unreachable = new Set<string>();
  /** The URLs of the nodes that are in service. */
  readonly ready = new Set<string>();
  /** Answers /v1/live. */
  live: (url: string, nonce: Uint8Array) => string = () => '';
  #checkpoint: Note | undefined;

  get context(): OperatorContext {
    const first = this.world.roots[0]!;
    return {
      roots: {
        first,
        chain: this.world.roots.slice(1),
        latest: openRoot(this.world.roots.at(-1)!),
        logs: this.world.roots.map((text) => openRoot(text).log),
      },
      state: this.#stepping(this.state),
      witness: this.#stepping(this.#witness()),
      nodes: this.#stepping(this.#nodes()),
      fleets: this.fleets,
      validDays: 180,
      minCosigners: 1,
      cosignaturesLimitMs: 5_000,
      release: async (entry) => {
        const lines: NoteSignature[] = [];
        for (const { vkey, sign } of this.world.release.slice(0, 2))
          lines.push(await signNote(entryText(entry), vkey, sign));
        return lines;
      },
      isReleaseUnattended: this.isReleaseUnattended,
      cosign: async (bytes) => this.world.operator.sign(bytes),
      verify: verifyP256,
      clock: () => this.nowMs,
      sleep: async (ms) => {
        this.nowMs += ms;
      },
      report: (progress) => this.told.push(progress),
    };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }

  /** Each call may be interrupted before it begins, or after its work is done and before the caller knows. */
  #stepping<T extends object>(port: T): T {
    const step = () => {
      this.steps += 1;
      if (this.stepsLeft <= 0) throw new Interrupted();
      this.stepsLeft -= 1;
    };
    return new Proxy(port, {
      get: (target, name) => {
        const value = Reflect.get(target, name, target) as unknown;
        if (typeof value !== 'function') return value;
        const call = (given: unknown[]) => (value as (...given: unknown[]) => unknown).apply(target, given);
        if (port instanceof OperatorState) {
          return (...given: unknown[]) => {
            step();
            const result = call(given);
            step();
            return result;
          };
        }
        return async (...given: unknown[]) => {
          step();
          const came = await call(given);
          step();
          return came;
        };
      },
    });
  }

  #witness(): WitnessPort {
    const { world } = this;
    return {
      checkpoint: async () =>
        'checkpoint' in this.shown ? this.shown.checkpoint : this.#checkpoint && formatNote(this.#checkpoint),
      tile: async (tile) => {
        if (tile.level !== 'entries') return tileBytes(tile, world.tree.read);
        const places = Array.from({ length: tile.width }, (_, i) => tile.index * 256 + i);
        return concatBytes(
          ...places.map((at) => encodeEntries([this.shown.leaf?.(at) ?? world.leaves[at]!.leaf])),
        );
      },
      submit: async (text) => {
        if (world.leaves.at(-1)?.text === text) return;
        const signed = parseSignedEntry(text);
        if (signed.entry.sequence !== world.leaves.length + 1)
          throw new HoldfastError('not-admitted', 'sequence: it is not one more');
        world.append(signed);
        await this.signCheckpoint();
      },
      countersign: async ({ text, signatures }) => {
        this.countersigned = text;
        // The witness also renews its own cosignature.
        await this.signCheckpoint();
        this.#checkpoint = {
          ...this.#checkpoint!,
          signatures: [...this.#checkpoint!.signatures, ...signatures],
        };
      },
    };
  }

  #nodes(): NodesPort {
    return {
      sign: async (url, { entry: text }) => {
        this.#reach(url);
        const { entry } = parseSignedEntry(text);
        const activeRegistration = entry.fleets
          .flatMap((fleet) => fleet.nodes.map((node) => ({ fleet, node })))
          .find(({ node }) => node.url === url)!;
        this.signatures.set(url, (this.signatures.get(url) ?? 0) + 1);
        const bytes = nodeStatement(entry, activeRegistration.fleet, activeRegistration.node);
        return {
          bytes,
          signature: signAsNode(signerOf(activeRegistration.fleet, activeRegistration.node), bytes),
        };
      },
      bundle: async (url) => {
        this.#reach(url);
        return this.served.get(url);
      },
      live: async (url, nonce) => {
        this.#reach(url);
        return this.live(url, nonce);
      },
      isReady: async (url) => this.ready.has(url),
      offer: async (url, bundle) => {
        this.#reach(url);
        const taken = this.served.get(url) !== bundle;
        this.served.set(url, bundle);
        return taken;
      },
    };
  }

  #reach(url: string): void {
    if (this.unreachable.has(url)) throw new HoldfastError('unreachable', `${url} cannot be reached`);
  }

  /** The log's checkpoint with everybody's cosignature but the operator's. */
  async signCheckpoint(size = this.world.tree.size): Promise<void> {
    this.#checkpoint = parseNote(
      await this.world.checkpoint({ size, cosigners: [], cosignedAtMs: this.nowMs }),
    );
    const { text } = this.#checkpoint;
    const seconds = Math.floor(this.nowMs / 1000);
    const lines: NoteSignature[] = [];
    for (const { vkey, sign } of this.cosigners) lines.push(await cosign(text, vkey, seconds, sign));
    this.#checkpoint = { text, signatures: [...this.#checkpoint.signatures, ...lines] };
  }
}
