/**
 * Makes a valid tar stream of what is authentic in a damaged archive, and lists the rest. It reads the
 * archive twice: first to find the entries (locate.ts), then to pass on those of which every chunk opens. So
 * a restore never writes a byte that is not authentic, and never a part of a file.
 */
import { fail } from '#protocol/base';
import { decompress } from '../format/compress.ts';
import { END_BYTES, splitPath } from '../format/tar/entry.ts';
import { writeEntry } from '../format/tar/write.ts';
import type { NotRestored } from '../restore/placement.ts';
import type { ArchiveSource } from '../restore/read-archive.ts';
import { openDamagedPayload } from './damaged-payload.ts';
import { type Layout, type LocatedEntry, locateEntries } from './locate.ts';

export interface Salvaged {
  /** Returns the tar stream. It can be called again. */
  tar(): AsyncGenerator<Uint8Array>;
  readonly lost: readonly NotRestored[];
  close(): Promise<void>;
}

const pathOf = (path: string): string => path.replace(/^\.\/|\/$/g, '');

/**
 * Reads what is still authentic in a damaged archive.
 * @throws errors of `openDamagedPayload`
 */
export async function salvage(source: ArchiveSource, progress: (bytes: number) => void): Promise<Salvaged> {
  const payload = await openDamagedPayload(source, progress);
  const layout = await locateEntries(payload).catch(async (error: unknown) => {
    await payload.close();
    throw error;
  });
  const files = new Set(
    layout.entries.flatMap(({ entry, end }) =>
      entry.kind === 'file' && end !== undefined ? [entry.path] : [],
    ),
  );
  const isWhole = (located: LocatedEntry): located is LocatedEntry & { end: number } =>
    located.end !== undefined && (located.entry.kind !== 'link' || files.has(located.entry.linkPath ?? ''));
  if (!layout.entries.some(isWhole)) {
    await payload.close();
    fail('malformed', 'no part of this archive is authentic');
  }
  async function* tar(): AsyncGenerator<Uint8Array> {
    const folders = new Set(['']);
    for (const { entry, start, end } of layout.entries.filter(isWhole)) {
      const { mtimeNs, uid, gid } = entry;
      const names = splitPath(entry.path);
      // The entry of a folder above it may be lost.
      for (const above of names.map((_, depth) => names.slice(0, depth).join('/'))) {
        if (!folders.has(above))
          yield* writeEntry({
            kind: 'directory',
            path: `./${above}/`,
            mode: 0o700,
            size: 0,
            mtimeNs,
            uid,
            gid,
          });
        folders.add(above);
      }
      if (entry.kind === 'directory') folders.add(names.join('/'));
      const bytes = payload.readAuthentic(start, end);
      yield* layout.compressed ? decompress(bytes) : bytes;
    }
    yield new Uint8Array(END_BYTES);
  }
  const named = layout.entries
    .filter((entry) => !isWhole(entry))
    .map(({ entry: { kind, path }, end }) => ({
      path: pathOf(path) || '.',
      why: whyLost(kind, end !== undefined),
    }));
  return { tar, lost: [...named, ...describeGaps(layout, source.record?.files)], close: payload.close };
}

function whyLost(kind: LocatedEntry['entry']['kind'], isLinkToLost: boolean): string {
  if (isLinkToLost) return 'lost: it is another name of a damaged file';
  return kind === 'directory'
    ? 'the permissions and times of this folder are lost'
    : 'lost: its part of the archive is damaged';
}

/**
 * Says between which names something is lost together with its name. Entries are in the order of their names.
 */
function describeGaps({ entries, gaps }: Layout, recorded: number | undefined): readonly NotRestored[] {
  const nameAt = (i: number, otherwise: string) => pathOf(entries[i]?.entry.path ?? '') || otherwise;
  const stretches = gaps
    .map((i) => `between ${nameAt(i - 1, 'the beginning')} and ${nameAt(i, 'the end')}`)
    .join(', ');
  const count =
    recorded === undefined ? 0 : recorded - entries.filter(({ entry }) => entry.kind === 'file').length;
  if (count > 0)
    return [
      {
        path: '.',
        why: `${count} more ${count === 1 ? 'file is' : 'files are'} lost, names included: ${stretches}`,
      },
    ];
  return gaps.length === 0 ? [] : [{ path: '.', why: `anything else that lay ${stretches} is lost` }];
}
