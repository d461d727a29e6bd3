/**
 * Each format names its version, or refuses what it does not know. So this release refuses what another one
 * wrote, and says so. Stores: test/node/server/store/store.test.ts. Manifests: test/node/release. The custodians' desk:
 * test/hsm/pin.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from 'vitest';
import { readConfig } from '../../src/node/core/config/config.ts';
import { prepare } from '../../src/node/server/store/schema.ts';
import { parseTranscript } from '../../src/operator/ceremony/transcript/transcript.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { parseEntry } from '../../src/protocol/fleet/entry.ts';
import { decodeMessage, encodeMessage } from '../../src/protocol/statements/message.ts';
import { refused } from '../refusal.ts';

const golden = join(import.meta.dirname, '../protocol/fleet/golden');

describe('this release refuses', () => {
  test('a database of another schema version, and says what to do about it', () => {
    const database = new DatabaseSync(':memory:');
    database.exec('PRAGMA user_version = 99');
    expect(() => prepare(database)).toThrow(
      refused(
        'configuration',
        /made by another release: start that release again, or have this node heal from the others/,
      ),
    );
    database.close();
  });

  test('a fleet entry of a later format version', () => {
    const [name] = readdirSync(golden).filter((file) => file.includes('entry'));
    const line = readFileSync(join(golden, name!), 'utf8');
    const later = line.replace('holdfast/fleet-bundle/v1', 'holdfast/fleet-bundle/v2');
    expect(later).not.toBe(line);
    expect(() => parseEntry(later)).toThrow(refused('malformed', /the fleet entry: type/));
  });

  test('a signed message of a later version or another cipher suite', () => {
    const bytes = encodeMessage('unlock/activate', {
      fleet: NO_ID,
      signer: NO_ID,
      slot: NO_ID,
      generation: 1,
      digest: NO_ID,
    });
    const text = Buffer.from(bytes).toString('latin1');
    const later = Buffer.from(text.replace('holdfast/v1/', 'holdfast/v2/'), 'latin1');
    expect(() => decodeMessage('unlock/activate', later)).toThrow(
      refused('malformed', /expected a signed message of type unlock\/activate/),
    );
    const suite = Buffer.from(bytes);
    suite.writeUInt16BE(2, 1 + (bytes[0] as number));
    expect(() => decodeMessage('unlock/activate', suite)).toThrow(refused('malformed', /expected suite 1/));
  });

  test('a ceremony transcript of a later format, or with an unknown field', () => {
    const line = {
      sequence: 1,
      previous: NO_ID,
      time: '2026-01-01T00:00:00.000Z',
      step: 'begin',
      role: 'operator',
      found: false,
      facts: { format: 'holdfast/transcript/v1' },
    };
    expect(parseTranscript(`${JSON.stringify(line)}\n`).lines).toHaveLength(1);
    expect(() => parseTranscript(`${JSON.stringify({ ...line, more: 2 })}\n`)).toThrow(
      refused('malformed', /Unrecognized key.*more/),
    );
    const later = { ...line, more: 2, facts: { format: 'holdfast/transcript/v2' } };
    for (const other of [later, { ...line, facts: {} }])
      expect(() => parseTranscript(`${JSON.stringify(other)}\n`)).toThrow(
        refused('malformed', /of a format that this release does not know/),
      );
  });

  test('a configuration with an unknown key', () => {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-versions-'));
    const file = join(folder, 'node.json');
    writeFileSync(
      file,
      JSON.stringify({
        self: 'node-1',
        entryFile: 'entry.json',
        dataDir: 'data',
        token: { module: 'module', label: 'node-1', pin: { fd: 0 } },
        public: { port: 1, tlsCertificateFile: 'tls.pem' },
        peer: { port: 2 },
        peers: {},
        tenants: [
          {
            name: 'tenant',
            accountServices: [{ issuer: 'issuer', audience: 'holdfast', jwksFile: 'jwks.json' }],
          },
        ],
        fromALaterRelease: true,
      }),
    );
    expect(() => readConfig(file)).toThrow(
      refused('configuration', /node.json: the file: Unrecognized key.*fromALaterRelease/),
    );
    rmSync(folder, { recursive: true });
  });
});
