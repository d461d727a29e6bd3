/**
 * Checkpoints, cosignatures and proofs match their golden texts, and those of another log, key, time or tree
 * are refused.
 */
import { generateKeyPairSync, sign } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { concatBytes, utf8 } from '../../../src/protocol/base/bytes.ts';
import { checkpointText, openCheckpoint, parseCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { cosign, cosignatureMessage, cosignatureTime } from '../../../src/protocol/tlog/cosignature.ts';
import { verifyEd25519 } from '../../../src/protocol/tlog/ed25519.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { inclusionProof, MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, type NoteSignature, parseNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { formatProof, parseProof, verifyProof } from '../../../src/protocol/tlog/proof.ts';
import { ML_DSA_COSIGNATURE_KEY, makeVkey, parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { refusalOf } from '../../refusal.ts';
import { cosignatureKey, noteKey } from './keys.ts';

const log = noteKey('log.example/holdfast');
const witness = cosignatureKey('witness.example/w1');
const operator = cosignatureKey('operator.example');
const leaves = Array.from({ length: 11 }, (_, i) => utf8(`leaf ${i}`));
const tree = new MemoryTree();
for (const leaf of leaves) tree.append(leafHash(leaf));
const TIME = 1_700_000_000;

const text = async (): Promise<string> =>
  checkpointText({ origin: log.vkey.name, size: tree.size, root: await treeRoot(tree.size, tree.read) });

async function signed(): Promise<string> {
  const body = await text();
  const signatures = [
    await signNote(body, log.vkey, log.sign),
    await cosign(body, witness.vkey, TIME, witness.sign),
    await cosign(body, operator.vkey, TIME + 60, operator.sign),
  ];
  return formatNote({ text: body, signatures });
}

const proof = async () => ({
  index: 4,
  hashes: await inclusionProof(4, tree.size, tree.read),
  checkpoint: await signed(),
});

test('a log inclusion proof matches the golden file byte for byte', async () => {
  const file = join(import.meta.dirname, 'golden/leaf.tlog-proof');
  if (process.env['HOLDFAST_GOLDEN'] === 'write') writeFileSync(file, formatProof(await proof()));
  const golden = readFileSync(file, 'utf8');
  expect(formatProof(await proof())).toBe(golden);
  const read = parseProof(golden);
  expect(formatProof(read)).toBe(golden);
  expect(verifyProof(read, leaves[4]!, log.vkey, verifyEd25519)).toMatchObject({
    origin: log.vkey.name,
    size: 11,
    extensions: [],
  });
});

describe('checkpoints', () => {
  test("include the specification's example, which is read and written back unchanged", () => {
    const body = 'example.com/behind-the-sofa\n20852163\nCsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=\n';
    expect(parseCheckpoint(body)).toMatchObject({ origin: 'example.com/behind-the-sofa', size: 20852163 });
    expect(checkpointText(parseCheckpoint(body))).toBe(body);
    expect(checkpointText(parseCheckpoint(`${body}extension\n`))).toBe(`${body}extension\n`);
  });

  const root = 'CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=';
  test.each([
    ['a leading zero', `o\n01\n${root}\n`],
    ['a sign', `o\n+1\n${root}\n`],
    ['a size past 2^53', `o\n9007199254740993\n${root}\n`],
    ['a short root', 'o\n1\nCsUYag==\n'],
    ['a root in another spelling', `o\n1\n${root.replace('I=', 'J=')}\n`],
    ['no origin', `\n1\n${root}\n`],
    ['no root', 'o\n1\n'],
    ['an empty line', `o\n1\n${root}\n\n`],
    ['no last line feed', `o\n1\n${root}`],
  ])('with %s are refused', (_, body) => {
    expect(refusalOf(() => parseCheckpoint(body))).toBe('malformed');
  });

  test('of another log, or without the log’s signature, are refused', async () => {
    const body = await text();
    expect(refusalOf(() => openCheckpoint(formatNoteOf(body, 'other'), log.vkey))).toBe('not-signed');
    const imposter = noteKey(log.vkey.name, 'imposter');
    const forged = formatNote({
      text: body,
      signatures: [await signNote(body, imposter.vkey, imposter.sign)],
    });
    expect(refusalOf(() => openCheckpoint(forged, log.vkey))).toBe('not-signed');
    const elsewhere = noteKey('log.example/elsewhere');
    const moved = checkpointText({ ...parseCheckpoint(body), origin: elsewhere.vkey.name });
    const crossed = formatNote({ text: moved, signatures: [await signNote(moved, log.vkey, log.sign)] });
    expect(refusalOf(() => openCheckpoint(crossed, log.vkey))).toBe('not-signed');
    expect(refusalOf(() => openCheckpoint(crossed, elsewhere.vkey))).toBe('not-signed');
  });

  const formatNoteOf = (body: string, name: string): string =>
    formatNote({ text: body, signatures: [{ name, keyId: '00000000', signature: Uint8Array.of(1) }] });
});

describe('cosignatures', () => {
  test("sign what the specification's example says", () => {
    const body = 'example.com/behind-the-sofa\n20852163\nCsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=\n';
    expect(new TextDecoder().decode(cosignatureMessage(body, 1679315147))).toBe(
      `cosignature/v1\ntime 1679315147\n${body}`,
    );
  });

  test("identify who signed and when, and each cosigner's latest one counts", async () => {
    const note = parseNote(await signed());
    expect(cosignatureTime(note, witness.vkey)).toBe(TIME);
    expect(cosignatureTime(note, operator.vkey)).toBe(TIME + 60);
    expect(cosignatureTime(note, cosignatureKey('third.example').vkey)).toBeUndefined();
    const earlier = await cosign(note.text, operator.vkey, TIME - 60, operator.sign);
    expect(cosignatureTime({ ...note, signatures: [...note.signatures, earlier] }, operator.vkey)).toBe(
      TIME + 60,
    );
  });

  test('are not valid for another time, checkpoint or name', async () => {
    const note = parseNote(await signed());
    const line = await cosign(note.text, witness.vkey, TIME, witness.sign);
    const later = { ...line, signature: line.signature.map((byte, i) => (i === 7 ? byte + 1 : byte)) };
    expect(refusalOf(() => cosignatureTime({ text: note.text, signatures: [later] }, witness.vkey))).toBe(
      'not-signed',
    );
    const far = { ...line, signature: line.signature.map((byte, i) => (i === 0 ? 0xff : byte)) };
    expect(refusalOf(() => cosignatureTime({ text: note.text, signatures: [far] }, witness.vkey))).toBe(
      'not-signed',
    );
    expect(
      refusalOf(() => cosignatureTime({ text: `${note.text}x\n`, signatures: [line] }, witness.vkey)),
    ).toBe('not-signed');
    // A valid signature for a time that no Date can hold.
    const never = 8_640_000_000_001;
    await expect(cosign(note.text, witness.vkey, never, witness.sign)).rejects.toMatchObject({
      code: 'not-signed',
    });
    const short = { ...line, signature: line.signature.subarray(0, 71) };
    expect(refusalOf(() => cosignatureTime({ text: note.text, signatures: [short] }, witness.vkey))).toBe(
      'not-signed',
    );
    await expect(cosign(note.text, witness.vkey, TIME, operator.sign)).rejects.toMatchObject({
      code: 'not-signed',
    });
    expect(refusalOf(() => cosignatureTime(note, log.vkey))).toBe('malformed');
  });

  test('made by OpenSSL with ML-DSA-44 verify for their name, time and tree, whatever the extension lines say', () => {
    const { publicKey, privateKey } = generateKeyPairSync('ml-dsa-44');
    const key = new Uint8Array(publicKey.export({ format: 'der', type: 'spki' }).subarray(-1312));
    const vkey = makeVkey('third.example/w1', ML_DSA_COSIGNATURE_KEY, key);
    expect(parseVkey(vkey.text)).toEqual(vkey);
    const body = 'example.com/behind-the-sofa\n20852163\nCsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=\n';
    const at = (seconds: number) => {
      const time = Buffer.alloc(8);
      time.writeBigUInt64BE(BigInt(seconds));
      const parts = [
        Buffer.from('subtree/v1\n\0\x10third.example/w1'),
        time,
        Buffer.from('\x1bexample.com/behind-the-sofa'),
        Buffer.alloc(8),
      ];
      const tree = Buffer.concat([
        Buffer.from('00000000013e2dc3', 'hex'),
        Buffer.from('CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=', 'base64'),
      ]);
      const signature = concatBytes(time, sign(null, Buffer.concat([...parts, tree]), privateKey));
      return { name: vkey.name, keyId: vkey.keyId, signature };
    };
    const timeOf = (text: string, ...signatures: NoteSignature[]) =>
      cosignatureTime({ text, signatures }, vkey);
    expect(timeOf(body, at(TIME))).toBe(TIME);
    expect(timeOf(`${body}an extension\n`, at(TIME))).toBe(TIME);
    expect(refusalOf(() => timeOf(body.replace('20852163', '20852164'), at(TIME)))).toBe('not-signed');
    expect(refusalOf(() => timeOf(body, { ...at(TIME), signature: at(TIME + 1).signature.with(7, 0) }))).toBe(
      'not-signed',
    );
    // Without a time it does not say that the tree is the largest one, so it is never fresh.
    expect(timeOf(body, at(0))).toBeUndefined();
    expect(timeOf(body, at(0), at(TIME))).toBe(TIME);
  });
});

describe('proofs', () => {
  test('carry extra data that is not trusted', async () => {
    const withExtra = formatProof({ ...(await proof()), extra: utf8('name of the file') });
    expect(withExtra).toContain('\nextra bmFtZSBvZiB0aGUgZmlsZQ==\nindex 4\n');
    expect(formatProof(parseProof(withExtra))).toBe(withExtra);
  });

  test('are valid for no other leaf, index or tree', async () => {
    const good = await proof();
    expect(refusalOf(() => verifyProof(good, leaves[3]!, log.vkey, verifyEd25519))).toBe('not-signed');
    expect(refusalOf(() => verifyProof({ ...good, index: 5 }, leaves[4]!, log.vkey, verifyEd25519))).toBe(
      'not-signed',
    );
    expect(
      refusalOf(() =>
        verifyProof({ ...good, hashes: good.hashes.slice(1) }, leaves[4]!, log.vkey, verifyEd25519),
      ),
    ).toBe('not-signed');
    expect(
      refusalOf(() => verifyProof(good, leaves[4]!, noteKey('another.example').vkey, verifyEd25519)),
    ).toBe('not-signed');
  });

  test.each([
    ['another version', (text: string) => text.replace('@v1', '@v2')],
    ['no index', (text: string) => text.replace('index 4\n', '')],
    ['an index with a leading zero', (text: string) => text.replace('index 4', 'index 04')],
    ['extra data behind the index', (text: string) => text.replace('index 4\n', 'index 4\nextra AAAA\n')],
    ['extra data in another spelling', (text: string) => text.replace('index 4\n', 'extra AB==\nindex 4\n')],
    ['a hash in another spelling', (text: string) => text.replace('=\n', 'A=\n')],
    ['too many hashes', (text: string) => text.replace('\n\n', `\n${`${'A'.repeat(43)}=\n`.repeat(63)}\n`)],
    ['no checkpoint', (text: string) => text.slice(0, text.indexOf('\n\n'))],
  ])('with %s are refused', async (_, bend) => {
    const text = formatProof(await proof());
    expect(bend(text)).not.toBe(text);
    expect(refusalOf(() => parseProof(bend(text)))).toBe('malformed');
  });

  test('that are too long are refused before they are read', () => {
    expect(refusalOf(() => parseProof('x'.repeat(2 ** 20)))).toBe('too-large');
  });
});
