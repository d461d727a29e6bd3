/** The transparency log's formats (C2SP). */
import { readFileSync } from 'node:fs';
import { toBase64 } from '../../../src/protocol/base/base64.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import { checkpointText, parseCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { verifySubtree } from '../../../src/protocol/tlog/merkle.ts';
import { formatNote, parseNote } from '../../../src/protocol/tlog/note.ts';
import { formatProof, parseProof } from '../../../src/protocol/tlog/proof.ts';
import { parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { parseMirrorInfo } from '../../../src/transparency/tiles/mirror.ts';
import {
  encodeEntries,
  parseEntries,
  parseTilePath,
  tilePath,
} from '../../../src/transparency/tiles/tile.ts';
import {
  formatAddCheckpoint,
  parseAddCheckpoint,
} from '../../../src/transparency/witness/cosigner/add-checkpoint.ts';
import { parseSignSubtree } from '../../../src/transparency/witness/cosigner/sign-subtree.ts';
import { cosignatureKey, noteKey } from '../../protocol/tlog/keys.ts';
import { formatSignSubtree } from '../../transparency/witness/other-log.ts';
import { asBytes, type Parser, textOf } from '../parser.ts';

const proofText = () =>
  readFileSync(new URL('../../protocol/tlog/golden/leaf.tlog-proof', import.meta.url), 'utf8');
const noteText = () => parseProof(proofText()).checkpoint;

const note: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [noteText()],
  read: (bytes) => formatNote(parseNote(textOf(bytes))),
};

const checkpoint: Parser = {
  spelling: 'one',
  refuses: ['malformed'],
  seeds: () => [parseNote(noteText()).text, `${parseNote(noteText()).text}an extension\n`],
  read: (bytes) => checkpointText(parseCheckpoint(textOf(bytes))),
};

const proof: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [proofText(), proofText().replace('\nindex', '\nextra AQID\nindex')],
  read: (bytes) => formatProof(parseProof(textOf(bytes))),
};

const vkey: Parser = {
  spelling: 'one',
  refuses: ['malformed'],
  seeds: () => [noteKey('log.example/holdfast').vkey.text, cosignatureKey('witness.example').vkey.text],
  read: (bytes) => parseVkey(textOf(bytes)).text,
};

const tilePaths: Parser = {
  spelling: 'one',
  refuses: ['malformed'],
  seeds: () => ['tile/0/000', 'tile/entries/x001/x234/067.p/8', 'tile/63/x999/999'],
  read: (bytes) => tilePath(parseTilePath(textOf(bytes))),
};

/** The width from the path, then the leaves. */
const leaves: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [
    concatBytes(Uint8Array.of(2), encodeEntries([asBytes('one'), asBytes('')])),
    Uint8Array.of(0),
  ],
  read(bytes) {
    const [width] = bytes;
    if (width === undefined) return fail('malformed', 'no width');
    return concatBytes(Uint8Array.of(width), encodeEntries(parseEntries(bytes.subarray(1), width)));
  },
};

const addCheckpoint: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [
    formatAddCheckpoint(3, [new Uint8Array(32).fill(7)], noteText()),
    formatAddCheckpoint(0, [], noteText()),
  ],
  read(bytes) {
    const { old, proof: hashes, note: read } = parseAddCheckpoint(textOf(bytes));
    return formatAddCheckpoint(old, hashes, formatNote(read));
  },
};

const signSubtree: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds() {
    const hash = new Uint8Array(32).fill(7);
    return [
      formatSignSubtree({ start: 2, end: 4, hash }, [hash], noteText()),
      formatSignSubtree({ start: 0, end: 1, hash }, [], noteText()),
    ];
  },
  read(bytes) {
    const { subtree, proof: hashes, note: read, checkpoint: head } = parseSignSubtree(textOf(bytes));
    // Must end, and must not throw, whatever the numbers are.
    verifySubtree({ ...head, subtree, proof: hashes });
    return formatSignSubtree(subtree, hashes, formatNote(read));
  },
};

const mirrorInfo: Parser = {
  spelling: 'one',
  refuses: ['malformed'],
  seeds: () => ['1100\n256\nAQID\n', '0\n0\n\n'],
  read(bytes) {
    const { size, next, ticket } = parseMirrorInfo(textOf(bytes));
    return `${size}\n${next}\n${toBase64(ticket)}\n`;
  },
};

export const log = {
  note,
  checkpoint,
  proof,
  vkey,
  'tile-path': tilePaths,
  leaves,
  'add-checkpoint': addCheckpoint,
  'sign-subtree': signSubtree,
  'mirror-info': mirrorInfo,
};
