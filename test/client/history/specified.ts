/** Writes the history of the test vectors as docs/spec/history.md says, with none of the product's code. */
import { createCipheriv, createHash, createHmac, hkdfSync } from 'node:crypto';

const SALT = 'holdfast history 1';
export const TIME_MS = 1_800_000_000_000;
export const DATABASE = Buffer.concat([Buffer.alloc(8192, 'a'), Buffer.from('end')]);
export const PHOTO = Buffer.from('a photo');
/** The first chunk of the database. Compressors differ, so the vectors fix one result. */
export const DEFLATED = Buffer.from('edc1010d000000c2a0acef5fc21c6e400100000000000000ef06', 'hex');

const int = (bytes: number, value: number): Buffer =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');
const join = (...parts: (Buffer | string)[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
const hmac = (key: Buffer | string, data: Buffer): Buffer => createHmac('sha256', key).update(data).digest();
const item = (name: string, version: string, inPlace: number, size: number): Buffer =>
  join(int(2, name.length), name, int(1, version.length), version, int(1, inPlace), int(8, size));
const manifestOf = (...lists: (Buffer | string)[][]): Buffer =>
  join(...lists.map(({ length }) => int(4, length)), ...lists.flat());
export const MARKS = ['the mark of the first backup', 'the mark of the second backup'];

class EpochWriter {
  readonly objects = new Map<string, Buffer>();
  readonly #key: Buffer;
  readonly #described: object[] = [];

  constructor(key: string) {
    this.#key = Buffer.from(key, 'hex');
  }

  derive(info: string, bytes: number): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#key, SALT, info, bytes));
  }

  hash(data: Buffer): Buffer {
    return hmac(this.derive('hash', 32), data);
  }

  id(randomByte: number, sequence = 1): string {
    const stem = `${this.derive('key id', 8).toString('hex')}-${int(4, sequence).toString('hex')}-${Buffer.alloc(12, randomByte).toString('hex')}`;
    return `${stem}-${this.derive(`id ${stem}`, 8).toString('hex')}`;
  }

  row(content: Buffer, pack: number, offset: number, stored = content): Buffer {
    return join(this.hash(content), int(4, pack), int(4, offset), int(4, stored.length + 16));
  }

  /**
   * Encrypts and stores an object.
   * @param padded the index of the part that gets the padding
   * @returns the hash of the object
   */
  put(name: string, parts: Buffer[], size: number, padded = 0, filler = 0): string {
    const padding = Buffer.alloc(size - join(...parts).length - 16 * parts.length, filler);
    const key = this.derive(`object ${name}`, 32);
    let stored = join();
    for (const [at, part] of parts.entries()) {
      const cipher = createCipheriv('aes-256-gcm', key, int(12, stored.length));
      stored = join(
        stored,
        cipher.update(at === padded ? join(part, padding) : part),
        cipher.final(),
        cipher.getAuthTag(),
      );
    }
    this.objects.set(name, stored);
    const sha256 = createHash('sha256').update(stored).digest('hex');
    this.#described.push({
      name,
      key: key.toString('hex'),
      parts: parts.map((part) => part.toString('hex')),
      size,
      sha256,
    });
    return this.hash(stored).toString('hex');
  }

  putPack(id: string, chunks: Buffer[], rows: Buffer[]): void {
    const indexAt = join(...chunks).length + 16 * chunks.length;
    this.put(
      `packs/${id}`,
      [...chunks, join(int(4, rows.length), ...rows), int(4, indexAt)],
      65_536,
      chunks.length,
    );
  }

  putTombstone(id: string | undefined): void {
    if (id === undefined) return;
    this.objects.set(`floors/${id}.${this.derive(`tombstone ${id}`, 16).toString('hex')}`, join());
  }

  putStopRecord(id: string | undefined): void {
    if (id !== undefined) this.put(`snapshots/${id}`, [join('{"version":2}')], 1024, 0, 0x20);
  }

  /**
   * Stores a snapshot's manifest and record.
   * @param partsPack the id of the pack for the manifest's only part. Without it, the manifest is in format 1.
   * @returns the hash of the record
   */
  putSnapshot(
    id: string,
    lists: [rows: Buffer[], packs: string[], items: Buffer[]],
    bytes: number,
    links: object,
    partsPack?: string,
  ): string {
    let top = manifestOf(...lists);
    if (partsPack !== undefined) {
      const rows = [this.row(top, 0, 0)];
      this.putPack(partsPack, [top], rows);
      top = join(int(4, 0xffffffff), manifestOf(rows, [partsPack], [item('0', '', 0, top.length)]));
    }
    const manifest = this.put(`manifests/${id}`, [top], 4096);
    const record = { version: 1, timeMs: TIME_MS, items: lists[2].length, bytes, manifest, ...links };
    return this.put(`snapshots/${id}`, [join(JSON.stringify(record))], 1024, 0, 0x20);
  }

  describe() {
    return {
      backupKey: this.#key.toString('hex'),
      secret: hmac(SALT, this.#key).toString('hex'),
      hashKey: this.derive('hash', 32).toString('hex'),
      objects: this.#described,
    };
  }
}

/**
 * Writes a backup of a photo, and one under a new key that adds a database. The nth id has the random bytes
 * n.
 * @param device without one the manifests are in format 1 and the records have no lineage, as those of release 0.5
 */
export function specifiedHistory(oldKey: string, newKey: string, device?: string) {
  const lineage = (...continues: string[]): string[] => {
    if (device === undefined) return [];
    const marks = MARKS.slice(0, continues.length + 1);
    const text = JSON.stringify({
      device,
      continues,
      isDefault: true,
      rivals: [],
      marks,
      held: [],
      oldReleaseMs: 0,
    });
    return [int(32, 0), ...text.match(/.{1,32}/g)!.map((word) => join(word.padEnd(32)))].map((word) =>
      word.toString('hex'),
    );
  };
  const [old, next] = [new EpochWriter(oldKey), new EpochWriter(newKey)];
  let ids = 0;
  const idsOf = (epoch: EpochWriter) => ({
    pack: epoch.id(++ids),
    parts: device && epoch.id(++ids),
    stop: device && epoch.id(++ids, 0),
    snapshot: epoch.id(++ids),
  });
  const [one, two] = [idsOf(old), idsOf(next)];
  const photoRow = old.row(PHOTO, 0, 0);
  const photo = item('media/1', 'v1', 0, PHOTO.length);
  old.putPack(one.pack, [PHOTO], [photoRow]);
  old.putStopRecord(one.stop);
  const first = old.putSnapshot(
    one.snapshot,
    [[photoRow], [one.pack], [photo]],
    PHOTO.length,
    {
      earlier: [],
      accepted: lineage(),
    },
    one.parts,
  );

  const [head, tail] = [DATABASE.subarray(0, 8192), DATABASE.subarray(8192)];
  const rowsIn = (pack: number) => [
    next.row(head, pack, 0, DEFLATED),
    next.row(tail, pack, DEFLATED.length + 16),
  ];
  next.putPack(two.pack, [DEFLATED, tail], rowsIn(0));
  next.putTombstone(two.stop);
  next.putStopRecord(two.stop);
  next.putSnapshot(
    two.snapshot,
    [
      [photoRow, ...rowsIn(1)],
      [one.pack, two.pack],
      [photo, item('db', '', 1, DATABASE.length)],
    ],
    PHOTO.length + DATABASE.length,
    { earlier: [old.describe().secret], accepted: [first, ...lineage(one.snapshot)] },
    two.parts,
  );
  const vectors = {
    items: { 'media/1': '"a photo"', db: '8192 times "a", and then "end"' },
    epochs: [old.describe(), next.describe()],
    floorOfNewest: `floors/${two.snapshot}.${next.derive(`floor ${two.snapshot}`, 16).toString('hex')}`,
  };
  return { objects: new Map([...old.objects, ...next.objects]), vectors };
}
