/**
 * Tests that reading a deployment file refuses mistakes in `logged.log`, and in cosigners that are named by their
 * keys.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { readPartners } from '../../../../src/operator/deployment/logged/partners.ts';
import { cosignatureKey, noteKey } from '../../../protocol/tlog/keys.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-partners-'));
afterAll(() => rmSync(folder, { recursive: true }));

const log = { url: 'https://log.example', contact: 'ops@example.org' };
const one = { name: 'one.example', key: cosignatureKey('one.example').vkey.text, url: 'https://one.example' };
const read = (logged: object, more = {}) =>
  readDeployment(save(folder, { ...example(), level: 'logged', logged, ...more }));

test.each([
  [{ log, witness: 'offer.json' }, /either "log" or "witness"/],
  [{ log, standby: { offer: 'offer.json' } }, /a standby replaces only/],
  [{ log: { ...log, url: 'https://log.example/path' } }, /logged.log.url.*without a path/],
  [{ log: { ...log, url: 'https://log.example:8444' } }, /different ports/],
  [{ log: { ...log, contact: 'ops\nqpd 86400' } }, /logged.log.contact/],
  [{ log, cosigners: [{ ...one, key: 'AAAA' }] }, /cosigners.0.key: expected a verifier key/],
  [{ log, cosigners: [{ ...one, key: noteKey('one.example').vkey.text }] }, /type 0x01 of a log/],
  [{ log, cosigners: [{ ...one, name: 'two.example' }] }, /the key is that of one.example/],
  [{ log, cosigners: [{ ...one, url: 'http://one.example' }] }, /cosigners.0.url: expected an https URL/],
  [{ log, cosigners: [{ name: one.name, key: one.key }] }, /cosigners.0.*url/],
  [{ witness: 'offer.json', standby: { offer: 'standby.json' }, cosigners: [one] }, /sends an offer/],
])('a deployment file with the "logged" section %j is refused', (logged, message) => {
  expect(() => read(logged)).toThrow(message);
});

test('TPM custody is refused with a log that the operator runs', () => {
  const sites = example().sites.map((site: object) => ({ ...site, custody: 'tpm', spare: undefined }));
  expect(() => read({ log }, { sites, runtime: 'appliance', appliance: { vendors: 'vendors.pem' } })).toThrow(
    /needs a witness at another organisation/,
  );
});

test("reading the partners fails without cosigners or the log's keys, and the error names the next step", () => {
  expect(() => readPartners(read({ log }))).toThrow('logged.cosigners: name the witnesses');
  expect(() => readPartners(read({ log, cosigners: [one] }))).toThrow('Run: holdfast deploy log');
});
