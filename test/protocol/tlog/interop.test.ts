/**
 * Our notes, proofs and tiles against Go's sumdb/note and sumdb/tlog, which we did not write. Go checks what
 * we made, we check what Go made, and both make the same tiles and proofs of the same tree.
 */
import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, test } from 'vitest';
import { fromBase64, toBase64 } from '../../../src/protocol/base/base64.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import * as v from '../../../src/protocol/base/schema.ts';
import { checkpointText, parseCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { cosign, cosignatureTime } from '../../../src/protocol/tlog/cosignature.ts';
import { leafHash, verifyConsistency, verifyInclusion } from '../../../src/protocol/tlog/merkle.ts';
import {
  consistencyProof,
  inclusionProof,
  MemoryTree,
  treeRoot,
} from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, isSignedBy, parseNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { newTiles, tileBytes, tilePath, tileReader } from '../../../src/transparency/tiles/tile.ts';
import { goProgram } from '../../interop/programs.ts';
import { cosignatureKey, noteKey } from './keys.ts';

/**
 * Two full tiles of leaves, a partial one, and two levels above them. So trees end at, before and after a
 * tile.
 */
const SIZE = 600;
const log = noteKey('log.example/holdfast');
const witness = cosignatureKey('witness.example/w1');
const TIME = 1_700_000_000;

const bytes = v.pipe(v.string(), v.transform(fromBase64));
const record = v.object({ Index: v.int(), Size: v.int(), Root: bytes, Proof: v.array(bytes) });
const tree = v.object({ Old: v.int(), Size: v.int(), OldRoot: bytes, Root: bytes, Proof: v.array(bytes) });
const answerOfGo = v.object({
  Text: v.string(),
  Signers: v.array(v.string()),
  Opens: v.array(v.boolean()),
  Root: bytes,
  TileRoot: bytes,
  RecordsHold: v.array(v.boolean()),
  TreesHold: v.array(v.boolean()),
  Tiles: v.dictionary(v.string(), bytes),
  Vkey: v.string(),
  Note: v.string(),
  Records: v.array(record),
  Trees: v.array(tree),
});

const leaves = Array.from({ length: SIZE }, (_, i) => utf8(`leaf number ${i}`));
const memory = new MemoryTree();
for (const leaf of leaves) memory.append(leafHash(leaf));

const SIZES = [1, 2, 3, 7, 8, 255, 256, 257, 511, 512, 513, SIZE];
const roots = new Map<number, Uint8Array>();
const rootOf = (size: number): Uint8Array => roots.get(size) ?? expect.fail(`no root of ${size}`);

/** Notes that are slightly wrong. What Go refuses, we must refuse. */
function alterations(note: string): string[] {
  const places = Array.from({ length: 40 }, (_, i) => Math.floor((i * note.length) / 40));
  const letters = places.map(
    (at) => `${note.slice(0, at)}${note[at] === 'A' ? 'B' : 'A'}${note.slice(at + 1)}`,
  );
  const [text = '', signatures = ''] = note.split('\n\n');
  return [
    ...letters,
    `${text}\n\n`,
    `${text}\n${signatures}`,
    `${text}\n\n${signatures}${signatures}`,
    `${text}\n\n${signatures.replaceAll('\n', '\r\n')}`,
    `${text}\n\n${signatures.replaceAll('—', '-')}`,
    `${text}\n\n${signatures.trimEnd()}`,
    `${text}\n\n\n${signatures}`,
    `\n\n${note}`,
    `${note}\n`,
    note.replace('=\n', '\n'),
  ];
}

let note = '';
let candidates: string[] = [];
let go: v.Output<typeof answerOfGo>;

beforeAll(async () => {
  for (const size of SIZES) roots.set(size, await treeRoot(size, memory.read));
  const text = checkpointText({ origin: log.vkey.name, size: SIZE, root: rootOf(SIZE) });
  const signatures = [
    await signNote(text, log.vkey, log.sign),
    await cosign(text, witness.vkey, TIME, witness.sign),
  ];
  note = formatNote({
    text,
    signatures: [
      ...signatures,
      { name: 'node-1.of-a-fleet', keyId: '01020304', signature: Uint8Array.of(5, 6) },
    ],
  });
  candidates = [note, ...alterations(note)];

  const records: object[] = [];
  const trees: object[] = [];
  for (const size of SIZES) {
    for (const index of [...SIZES.map((one) => one - 1), 0].filter((one) => one < size)) {
      const proof = await inclusionProof(index, size, memory.read);
      records.push({ index, size, root: toBase64(rootOf(size)), proof: proof.map(toBase64) });
    }
    for (const old of SIZES.filter((one) => one <= size)) {
      const proof = await consistencyProof(old, size, memory.read);
      trees.push({
        old,
        size,
        oldRoot: toBase64(rootOf(old)),
        root: toBase64(rootOf(size)),
        proof: proof.map(toBase64),
      });
    }
  }
  const tiles: Record<string, string> = {};
  for (const tile of newTiles(0, SIZE))
    if (tile.level !== 'entries') tiles[tilePath(tile)] = toBase64(await tileBytes(tile, memory.read));
  const input = JSON.stringify({
    vkeys: [log.vkey.text],
    cosigner: {
      name: witness.vkey.name,
      keyId: Number.parseInt(witness.vkey.keyId, 16),
      key: toBase64(witness.vkey.key),
    },
    note,
    candidates,
    leaves: leaves.map(toBase64),
    root: toBase64(rootOf(SIZE)),
    records,
    trees,
    tiles,
    text,
  });
  go = v.parse(
    answerOfGo,
    JSON.parse(execFileSync(goProgram('sumdb'), { input, encoding: 'utf8', maxBuffer: 2 ** 26 })),
  );
});

describe('notes', () => {
  test('that we sign verify in Go, which finds the signatures of the log and the cosigner', () => {
    expect(go.Text).toBe(parseNote(note).text);
    expect(go.Signers.sort()).toEqual([log.vkey.name, witness.vkey.name].sort());
  });

  test('that Go signs verify in our code, with the vkey that Go made', () => {
    const vkey = parseVkey(go.Vkey);
    const read = parseNote(go.Note);
    expect(isSignedBy(read, vkey)).toBe(true);
    expect(formatNote(read)).toBe(go.Note);
    expect(parseCheckpoint(read.text).size).toBe(SIZE);
  });

  test('that Go refuses are refused by our code too', () => {
    const ours = candidates.map((candidate) => {
      try {
        const read = parseNote(candidate);
        // Both keys are checked: one wrong signature refuses the note, whatever the other says.
        return [isSignedBy(read, log.vkey), cosignatureTime(read, witness.vkey) !== undefined].includes(true);
      } catch (error) {
        expect(error).toBeInstanceOf(HoldfastError);
        return false;
      }
    });
    expect(ours[0]).toBe(true);
    expect(go.Opens[0]).toBe(true);
    expect(candidates.filter((_, i) => ours[i] && !go.Opens[i])).toEqual([]);
    expect(go.Opens.filter((opens) => !opens).length).toBeGreaterThan(20);
  });
});

describe('trees', () => {
  test('have the same root in Go, from the leaves and through our tiles', () => {
    expect(go.Root).toEqual(rootOf(SIZE));
    expect(go.TileRoot).toEqual(rootOf(SIZE));
  });

  test("have the same tiles in Go, and we read Go's tiles", async () => {
    const ours: Record<string, Uint8Array> = {};
    for (const tile of newTiles(0, SIZE))
      if (tile.level !== 'entries') ours[tilePath(tile)] = await tileBytes(tile, memory.read);
    // Go also lists the tiles of all trees on the way.
    expect(go.Tiles).toMatchObject(ours);
    const read = tileReader(SIZE, async (tile) => go.Tiles[tilePath(tile)] ?? expect.fail(tilePath(tile)));
    expect(await treeRoot(SIZE, read)).toEqual(rootOf(SIZE));
  });

  test('have inclusion proofs that Go accepts, and that equal its own', async () => {
    expect(go.RecordsHold.length).toBeGreaterThan(70);
    expect(go.RecordsHold).not.toContain(false);
    for (const { Index: index, Size: size, Proof: proof } of go.Records) {
      expect(
        verifyInclusion({ leaf: leafHash(leaves[index]!), index, size, root: rootOf(size), proof }),
      ).toBe(true);
      expect(proof).toEqual(await inclusionProof(index, size, memory.read));
    }
  });

  test('have consistency proofs that Go accepts, and that equal its own', async () => {
    expect(go.TreesHold.length).toBeGreaterThan(70);
    expect(go.TreesHold).not.toContain(false);
    for (const { Old: oldSize, Size: size, Proof: proof } of go.Trees) {
      expect(verifyConsistency({ oldSize, oldRoot: rootOf(oldSize), size, root: rootOf(size), proof })).toBe(
        true,
      );
      expect(proof).toEqual(await consistencyProof(oldSize, size, memory.read));
    }
  });
});
