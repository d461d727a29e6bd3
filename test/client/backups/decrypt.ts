/** Decrypts everything in a storage as docs/spec/history.md describes it, without the SDK's readers. */
import { createDecipheriv, hkdfSync } from 'node:crypto';
import { inflateRawSync, zstdDecompressSync } from 'node:zlib';
import type { World } from './world.ts';

const ROW_BYTES = 44;

function inflated(block: Buffer): Buffer {
  try {
    return inflateRawSync(block);
  } catch {
    return Buffer.alloc(0);
  }
}

function* plaintextsOf(key: string, name: string, object: Uint8Array): Generator<Buffer> {
  const objectKey = hkdfSync('sha256', Buffer.from(key, 'hex'), 'holdfast history 1', `object ${name}`, 32);
  function open(from: number, to: number): Buffer {
    const nonce = Buffer.alloc(12);
    nonce.writeUInt32BE(from, 8);
    const cipher = createDecipheriv('aes-256-gcm', Buffer.from(objectKey), nonce).setAuthTag(
      object.subarray(to - 16, to),
    );
    return Buffer.concat([cipher.update(object.subarray(from, to - 16)), cipher.final()]);
  }
  if (!name.startsWith('packs/')) return yield open(0, object.length);
  const index = open(open(object.length - 20, object.length).readUInt32BE(), object.length - 20);
  for (let row = 0; row < index.readUInt32BE(); row += 1) {
    const place = index.subarray(4 + row * ROW_BYTES + 36);
    if (place[0] !== 0) continue;
    const offset = place.readUIntBE(1, 3);
    const block = open(offset, offset + place.readUIntBE(5, 3));
    yield* [block, place[4]! >= 0x80 ? zstdDecompressSync(block) : inflated(block)];
  }
}

/** Returns every match of the pattern in what the world's key decrypts. */
export function searchStorage({ key, bucket }: World, pattern: RegExp): Set<string> {
  const found = new Set<string>();
  for (const [name, object] of bucket.objects)
    for (const plain of object.length > 0 ? plaintextsOf(key, name, object) : [])
      for (const [match] of plain.toString('latin1').matchAll(pattern)) found.add(match);
  return found;
}
