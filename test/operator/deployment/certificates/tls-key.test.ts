/** `holdfast deploy tls-key`: a real ceremony replaces a node's TLS key, and the host's folder follows. */
import { X509Certificate } from 'node:crypto';
import { chownSync, globSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { keyOfRequest } from '../../../../src/operator/authority.ts';
import { TAKE_OVER } from '../../../../src/operator/ceremony/plans/take-over.ts';
import { TLS_RENEWAL } from '../../../../src/operator/ceremony/plans/tls-renewal.ts';
import { hold, load } from '../../../../src/operator/cli/deploy/steps.ts';
import { takeOverParameters } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { tlsKeyParameters } from '../../../../src/operator/deployment/certificates/tls-key.ts';
import { printedBy } from '../../../cli/printed.ts';
import { PaperDeployment } from '../paper.ts';

let paper: PaperDeployment;
const request = (node: string) => paper.read(`hosts/${node}/tls.csr`);
const requestedKey = (pem: string) => new Uint8Array(keyOfRequest(pem) as ArrayBuffer).toHex();
const certifiedKey = (node: string) =>
  new X509Certificate(paper.read(`hosts/${node}/tls.pem`)).publicKey.export({ type: 'spki', format: 'der' });

async function expectNewKey(node: string): Promise<void> {
  const [oldRequest, oldKey] = [request(node), certifiedKey(node)];
  const { ceremonies } = await load({ file: paper.file });
  const { softhsm } = ceremonies.locationOf(ceremonies.tokensOf(node).active) as { softhsm: string };
  const tokenFiles = () => globSync(`${softhsm}/tokens/{*,*/*}`);
  // On a host, the token belongs to the node's user. Root holds the ceremony, and may own the folder of all tokens.
  const owner = process.getuid?.() || 995;
  for (const file of tokenFiles()) chownSync(file, owner, -1);
  const context = await load({ file: paper.file, softhsm: new Map([[node, softhsm]]) });
  const screen = await printedBy(() =>
    hold(context, TLS_RENEWAL, tlsKeyParameters(context, node), { prompter: paper.prompter }),
  );
  expect(screen).toMatch(new RegExp(`holdfast deploy apply\\n +${node}`));
  expect(requestedKey(request(node))).not.toBe(requestedKey(oldRequest));
  expect(certifiedKey(node)).not.toEqual(oldKey);
  expect(new Set(tokenFiles().map((file) => statSync(file).uid))).toEqual(new Set([owner]));
}

beforeAll(async () => {
  paper = await PaperDeployment.create();
}, 300_000);
beforeEach(() => paper.startOver());
afterAll(() => paper?.remove());

test.for(['node-1', 'node-2'])(
  '%s, with or without a spare, gets a new key, and no other host changes',
  async (node) => {
    // A node that has signed a request for a new name has such a file, which is for the old key.
    mkdirSync(paper.at('ceremonies/requests'));
    writeFileSync(paper.at(`ceremonies/requests/${node}.csr`), request(node));
    const other = paper.contents('hosts/node-3/**');
    await expectNewKey(node);
    expect(paper.contents('hosts/node-3/**')).toEqual(other);
  },
);

test('a spare that has taken over, and has no spare itself, gets a new key', async () => {
  const context = await load({ file: paper.file });
  await printedBy(() =>
    hold(context, TAKE_OVER, takeOverParameters(context, ['node-1']), { prompter: paper.prompter }),
  );
  await expectNewKey('node-1');
});

test('no ceremony begins for a token in TPM custody, whose host would stop for good', async () => {
  const context = await load({ file: paper.file });
  context.ceremonies.tpmCustodyOf = () => ({}) as never;
  expect(() => tlsKeyParameters(context, 'node-1')).toThrow('holdfast deploy replace node-1 --dead');
});
