/** Tests that a certificate is renewed before `doctor` warns of its expiry, however short its lifetime. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { certificateDuty } from '../../../../src/operator/doctor/certificates.ts';
import { Report } from '../../../../src/operator/report.ts';
import { loadX509 } from '../../../../src/platform/exports/system.ts';
import { HOUR_MS } from '../../../../src/protocol/base/durations.ts';

const SCRIPT = join(import.meta.dirname, '../../../../deploy/certificate-is-due.sh');
const folder = mkdtempSync(join(tmpdir(), 'holdfast-renewal-'));
const file = join(folder, 'tls.pem');
const isDue = () => spawnSync('sh', [SCRIPT, file]).status === 0;
afterAll(() => rmSync(folder, { recursive: true }));

test('a missing or damaged certificate is due for renewal', () => {
  expect(isDue()).toBe(true);
  writeFileSync(file, '');
  expect(isDue()).toBe(true);
});

test.each([
  [24, 7, false, 'ok'],
  [24, 9, true, 'ok'],
  [24, 13, true, 'warning'],
  [160, 52, false, 'ok'],
  [160, 54, true, 'ok'],
  [90 * 24, 167, false, 'ok'],
  [90 * 24, 169, true, 'ok'],
  [90 * 24, 61 * 24, true, 'warning'],
])(
  'a certificate that is valid for %i hours is checked after %i: renewal is due (%s), and doctor says %s',
  async (lifeHours, ageHours, due, level) => {
    const notBefore = new Date(Date.now() - ageHours * HOUR_MS);
    const notAfter = new Date(notBefore.getTime() + lifeHours * HOUR_MS);
    const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
    const keys = await crypto.subtle.generateKey(signingAlgorithm, false, ['sign', 'verify']);
    const wanted = { name: 'CN=node', notBefore, notAfter, signingAlgorithm, keys };
    writeFileSync(file, (await loadX509().X509CertificateGenerator.createSelfSigned(wanted)).toString('pem'));
    utimesSync(file, notBefore, notBefore);
    expect(isDue()).toBe(due);
    const report = new Report();
    certificateDuty(report, 'node-1', { atMs: notAfter.getTime(), lifeMs: lifeHours * HOUR_MS });
    expect(report.duties).toMatchObject([{ level }]);
  },
);
