/** No secret is traced or answered, and no refusal is due to a bug. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { toBase64url, toHex } from '../../../src/protocol/base/bytes.ts';
import { Raw } from '../raw.ts';
import { alice, bob, fleet, made, mallory, PINS } from './fixture.ts';

/** Call this last in a file. @param refusal a code that the traces then contain */
export function checkLogs(refusal: string): void {
  describe('what the nodes wrote and answered', () => {
    it("contains no pass, no passcode, no key, and none of a client's random values", () => {
      const traces = [1, 2, 3].map((node) =>
        readFileSync(join(fleet.folder, `node-${node}`, 'trace.log'), 'utf8'),
      );
      for (const expected of ['"path":"/v1/attempt"', `"code":"${refusal}"`])
        expect(traces.join('')).toContain(expected);
      const pins = [1, 2, 3].map((node) =>
        readFileSync(join(fleet.folder, `node-${node}`, 'pin'), 'utf8').trim(),
      );
      const spellings = (bytes: Uint8Array) => [
        toHex(bytes),
        toBase64url(bytes),
        Buffer.from(bytes).toString('base64'),
        [...bytes].join(','),
      ];
      const secrets = [
        ...Object.values(PINS),

        ...pins,
        ...[alice.raw, bob.raw, mallory].flatMap(({ accessToken }) => [
          accessToken,
          accessToken.split('.')[2] ?? '',
          accessToken.split('.')[1] ?? '',
        ]),
        ...made.flatMap(spellings),
        ...[alice, bob].flatMap(({ authority }) => spellings(authority.opened.secret)),
      ];
      expect(made.length).toBeGreaterThan(20);
      expect(Raw.heard.length).toBeGreaterThan(10);
      const written = [...traces, Raw.heard.filter((text) => text.startsWith('{"error"')).join('\n')].join(
        '\n',
      );
      for (const secret of secrets) {
        expect(secret.length).toBeGreaterThan(10);
        expect(written.includes(secret)).toBe(false);
      }
    });

    it('shows no bug: every refusal above was intended', () => {
      const traces = [1, 2, 3].map((node) =>
        readFileSync(join(fleet.folder, `node-${node}`, 'trace.log'), 'utf8'),
      );
      for (const trace of traces) expect(trace).not.toMatch(/"code":"alarm"|"level":50/);
      expect(Raw.heard.join('\n')).not.toContain('"code":"alarm"');
    });
  });
}
