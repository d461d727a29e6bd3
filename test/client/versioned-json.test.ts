/**
 * Tests that every later release reads what a device keeps, and earlier ones refuse it. The golden files hold
 * what version 1 writes. A later version gets files of its own, and these stay.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { filePendingStore } from '../../src/client/platforms/node/pending-files.ts';
import { parsePending, serialisePending } from '../../src/client/vault/device-state/pending-store.ts';
import { parseTrustState, serialiseTrustState } from '../../src/client/vault/device-state/trust-store.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { refused } from '../refusal.ts';

const golden = (name: string) =>
  readFileSync(join(import.meta.dirname, `golden/${name}.golden.json`), 'utf8').trimEnd();
const later = { code: 'unrecognised', message: expect.stringContaining('update this program') };

describe.each([
  ['memo', (text: string) => serialisePending(parsePending(text))],
  ['known', (text: string) => serialiseTrustState(parseTrustState(text))],
])('the saved record "%s"', (name, around) => {
  test('of version 1 is read, and written back unchanged', () => {
    expect(around(golden(name))).toBe(golden(name));
  });

  test('of a later version is refused, and not mistaken for an empty one', () => {
    expect(() => around(golden(name).replace('"version":1', '"version":2'))).toThrow(
      expect.objectContaining(later),
    );
    expect(() => around('{"version":2,"all":"other"}')).toThrow(expect.objectContaining(later));
  });

  test.each(['', '{"other":1}', 'null', '{"version":0}', '{"version":"1"}', '{"version":1,"other":1}'])(
    'with the content %s is refused',
    (text) => {
      expect(() => around(text)).toThrow(refused('malformed'));
    },
  );
});

describe("a device's state files", () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-memos-'));
  const slot = 'ab'.repeat(32) as Id;
  const load = (text: string) => {
    writeFileSync(join(folder, `${slot}.json`), text);
    return filePendingStore(folder).load(slot);
  };
  afterAll(() => rmSync(folder, { recursive: true }));

  test('tell the person to update if a later release wrote them, and say what is lost if they are damaged', async () => {
    await expect(load('{"version":2}')).rejects.toMatchObject(later);
    await expect(load('{"ver')).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringContaining('forgets'),
    });
    await expect(load(golden('memo'))).resolves.toMatchObject({ attempt: { attempt: 3 } });
  });
});
