/**
 * A small world (test/protocol/trust/world.ts) at today's date, and its log as a folder that anyone could serve
 * or mirror.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DAY_MS, HOUR_MS } from '../../../src/protocol/base/durations.ts';
import { isoTime } from '../../../src/protocol/trust/entry-rules.ts';
import {
  encodeEntries,
  newTiles,
  TILE_WIDTH,
  tileBytes,
  tilePath,
} from '../../../src/transparency/tiles/tile.ts';
import { type BundleFaults, type EntrySigners, World } from '../../protocol/trust/world.ts';

/** The commands use the machine's clock. */
const NOW_MS = Date.now();

export class PublishedWorld extends World {
  readonly nowMs = NOW_MS;

  override publish(overrides: Parameters<World['publish']>[0] = {}, signers?: EntrySigners) {
    const validity = {
      validFrom: isoTime(toSecond(NOW_MS - DAY_MS)),
      validUntil: isoTime(toSecond(NOW_MS + 200 * DAY_MS)),
    };
    return super.publish({ ...validity, ...overrides }, signers);
  }

  override bundle(faults: BundleFaults = {}) {
    return super.bundle({ cosignedAtMs: NOW_MS - HOUR_MS, ...faults });
  }

  override checkpoint(faults: BundleFaults = {}) {
    return super.checkpoint({ cosignedAtMs: NOW_MS - HOUR_MS, ...faults });
  }

  /** Writes the log's files as its witness serves them: checkpoint, tiles and roots. */
  async writeLog(folder: string, faults: BundleFaults = {}): Promise<void> {
    const { size = this.tree.size } = faults;
    const write = (path: string, bytes: Uint8Array | string) => {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), bytes);
    };
    write('checkpoint', await this.checkpoint({ ...faults, size }));
    for (const tile of newTiles(0, size)) {
      const first = tile.index * TILE_WIDTH;
      const leaves = this.leaves.slice(first, first + tile.width).map(({ leaf }) => leaf);
      write(
        tilePath(tile),
        tile.level === 'entries' ? encodeEntries(leaves) : await tileBytes(tile, this.tree.read),
      );
    }
    for (const [i, root] of this.roots.entries()) write(`roots/${i + 1}.root.json`, root);
  }
}

const toSecond = (ms: number): number => Math.floor(ms / 1000) * 1000;
