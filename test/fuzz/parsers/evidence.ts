/** What an operator publishes as evidence, and what a witness reads of it. */
import { readFileSync } from 'node:fs';
import { rootCertificates } from 'node:tls';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { parseList } from '../../../src/transparency/evidence/checksums.ts';
import { formatAbout, parseAbout } from '../../../src/transparency/evidence/publication.ts';
import { parseIndex } from '../../../src/transparency/evidence/site-index.ts';
import { readCertificates } from '../../../src/transparency/witness/admission/attestation.ts';
import { type Parser, textOf } from '../parser.ts';

const list: Parser = {
  spelling: 'one',
  refuses: ['malformed'],
  seeds: () => [`${NO_ID}  bundle.json\n${NO_ID}  roots/1.root.json\n`],
  read: (bytes) => [...parseList(textOf(bytes))].map(([path, digest]) => `${digest}  ${path}\n`).join(''),
};

const index: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  seeds: () => [readFileSync(new URL('../../transparency/audit/golden/index.json', import.meta.url))],
  read: (bytes) => JSON.stringify({ type: 'holdfast/evidence-index/v1', ...parseIndex(textOf(bytes)) }),
};

const about: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  seeds: () => [
    formatAbout({
      published: '2026-01-01T00:00:00Z',
      namespace: 'example.org',
      sequence: 2,
      entry: NO_ID,
      bundle: NO_ID,
      development: false,
      log: 'https://log.example.org',
      transcripts: [{ fleet: NO_ID, file: 'transcripts/1.jsonl' }],
      certificates: ['tls/node-1.pem'],
      previous: { folder: '2025-12-01-entry-1', list: NO_ID },
    }),
  ],
  read: (bytes) => formatAbout(parseAbout(bytes)),
};

const certificates: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  // The second seed is an empty PKCS#7 bundle: what is not PEM takes that way.
  seeds: () => [
    rootCertificates.slice(0, 2).join('\n'),
    Buffer.from('302306092a864886f70d010702a01630140201013100300b06092a864886f70d0107013100', 'hex'),
  ],
  read: (bytes) => readCertificates(bytes).join(''),
};

export const evidence = {
  'evidence-list': list,
  'evidence-index': index,
  'evidence-about': about,
  certificates,
};
