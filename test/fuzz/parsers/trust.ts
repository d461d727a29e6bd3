/** What decides whom clients believe: entries, bundles, roots, and what a client remembers of them. */
import { readFileSync } from 'node:fs';
import { parseTrustState, serialiseTrustState } from '../../../src/client/vault/device-state/trust-store.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { parseBundle } from '../../../src/protocol/trust/bundle.ts';
import { parseQuote, verifyQuote } from '../../../src/protocol/trust/quote.ts';
import { parseRoot } from '../../../src/protocol/trust/root.ts';
import { formatSeen, parseSeen } from '../../../src/protocol/trust/seen.ts';
import { makeSignedEntry, parseSignedEntry } from '../../../src/protocol/trust/signed-entry.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { World } from '../../protocol/trust/world.ts';
import { type Parser, textOf } from '../parser.ts';

const golden = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
/** A line may have its line feed or not, and is the same. */
const line = (bytes: Uint8Array, spelled: string): string =>
  textOf(bytes).endsWith('\n') ? `${spelled}\n` : spelled;

const entry: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large', 'unrecognised'],
  seeds: () =>
    ['entry', 'attested', 'later'].map((name) => golden(`protocol/fleet/golden/${name}.golden.json`)),
  read: (bytes) => line(bytes, parseEntry(textOf(bytes)).line),
};

const signedEntry: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large', 'unrecognised'],
  seeds: () => [golden('protocol/trust/golden/entry.note')],
  read(bytes) {
    const { entry: read, note } = parseSignedEntry(textOf(bytes));
    return makeSignedEntry(read, note.signatures).text;
  },
};

const bundle: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [
    golden('protocol/trust/golden/bundle.golden.json'),
    '{"type":"holdfast/bundle/v1","entry":"","proof":"","roots":[""]}',
  ],
  read: (bytes) => line(bytes, parseBundle(textOf(bytes)).line),
};

const root: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [golden('protocol/trust/golden/root.golden.json')],
  read: (bytes) => line(bytes, parseRoot(textOf(bytes)).text),
};

const view = {
  sequence: 1,
  digest: 'ab'.repeat(32),
  origin: 'log.example/holdfast',
  size: 1,
  root: 'cd'.repeat(32),
  roots: '{}',
};

const seen: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  seeds: () => [JSON.stringify(view)],
  read: (bytes) => formatSeen(parseSeen(textOf(bytes))),
};

const known: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'unrecognised'],
  seeds: () => [JSON.stringify({ version: 1, seen: JSON.stringify(view), bundle: '{}' })],
  read: (bytes) => serialiseTrustState(parseTrustState(textOf(bytes))),
};

/** The whole verification. It throws nothing, and trusts only what was really made. */
const world = new World();
const verified: Parser = {
  spelling: 'one',
  refuses: [],
  async seeds() {
    await world.publish();
    return [(await world.bundle()).line];
  },
  read(bytes) {
    const { trusted, bundle: read } = verifyBundle(new TextDecoder().decode(bytes), world.options());
    return trusted && read !== undefined ? line(bytes, read.line) : undefined;
  },
};

/** Any signature passes, so that the fuzzer reaches what is checked after it. */
const quote: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'not-signed'],
  seeds: () => [golden('protocol/trust/golden/quote.golden.json')],
  read(bytes) {
    const read = parseQuote(textOf(bytes));
    verifyQuote(read, new Uint8Array(), NO_ID, () => true);
    return JSON.stringify(read);
  },
};

export const trust = { entry, 'signed-entry': signedEntry, bundle, root, seen, known, verified, quote };
