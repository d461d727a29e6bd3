/**
 * Tenants verify the notices of a successor with the original fleet entry: the receiver of
 * docs/integrate/support.md, and that of a development fleet.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Notices } from '../../src/operator/dev/accounts/notices.ts';
import { signedHeaders } from '../../src/platform/http/message-signatures.ts';
import { NO_ID, toBase64url } from '../../src/protocol/base/bytes.ts';
import { makeEntry } from '../../src/protocol/fleet/entry.ts';
import { entryFleet } from '../protocol/fleet/entries.ts';
import { PYTHON } from '../python.ts';
import { refused } from '../refusal.ts';
import { newFleet } from './server/http/fleet.ts';
import { successorsOf } from './server/http/successors.ts';

const { fleet, nodes } = newFleet();
const folder = mkdtempSync(join(tmpdir(), 'holdfast-notices-'));
afterAll(() => rmSync(folder, { recursive: true }));

const entryFile = join(folder, 'entry.json');
const template = entryFleet(fleet.namespace, nodes.length);
const listed = nodes.map(({ id, identityKey, sealingKey }, i) => ({
  ...template.nodes[i]!,
  ...{ id, identityKey: toBase64url(identityKey), sealingKey: toBase64url(sealingKey) },
}));
const validity = { validFrom: '2026-01-01T00:00:00Z', validUntil: '2027-01-01T00:00:00Z' };
const fleets = [{ ...template, id: fleet.id, nodes: listed }];
writeFileSync(
  entryFile,
  makeEntry({ namespace: fleet.namespace, sequence: 1, previous: NO_ID, ...validity, fleets }).line,
);

const notice = { id: '1', account: 'a', event: 'guess', time: 1 };
const body = JSON.stringify({ fleet: fleet.id, tenant: 'acme', notices: [notice] });
const { tokens } = await successorsOf(fleet, nodes[0]!, 2);
const headersOf = (incarnation: number, node = 0) => {
  const { identityKey, sign, chain } = tokens[incarnation]!;
  return signedHeaders(body, { publicKey: identityKey, sign, chain, id: nodes[node]!.id });
};
const sent = await Promise.all([headersOf(0), headersOf(1), headersOf(2), headersOf(2, 1)]);

test("the manual's Python notice receiver accepts a successor's chain, for that node only", () => {
  const source = readFileSync(join(import.meta.dirname, '../../examples/notice_receiver.py'), 'utf8');
  const program = `${source.split('class Receiver')[0]}
for headers in json.load(sys.stdin):
    try:
        print(signer(headers, b'${body}'))
    except Exception as error:
        print(type(error).__name__)`;
  const args = ['-c', program, entryFile, join(folder, 'log'), '0', 'issuer'];
  const printed = execFileSync(PYTHON, args, { input: JSON.stringify(sent), encoding: 'utf8' });
  expect(printed.trim().split('\n')).toEqual([...Array(3).fill(nodes[0]!.id), 'InvalidSignature']);
});

test("a development fleet's account service accepts a successor's notices with `verifyNotices`", () => {
  const notices = new Notices(entryFile, 'issuer');
  notices.receive({ headers: sent[2]!, body });
  expect(() => notices.receive({ headers: sent[3]!, body })).toThrow(refused('not-signed'));
  expect(notices.events).toMatchObject([{ nodes: ['node-1'] }]);
});
