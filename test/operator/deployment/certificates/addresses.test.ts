/** Tests a site's change of address: its new certificate request, and what a core agrees to sign. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { p256 } from '@noble/curves/nist.js';
import { expect, onTestFinished, test } from 'vitest';
import * as v from '#protocol/schema';
import { requireUnchangedAbsentees } from '../../../../src/node/core/fleet/entry-check.ts';
import { certificateRequest } from '../../../../src/node/core/fleet-snapshots/api.ts';
import { possibleUrls, renewRequest } from '../../../../src/operator/deployment/certificates/requests.ts';
import type { Site } from '../../../../src/operator/deployment/deployment.ts';
import type { Folder } from '../../../../src/operator/deployment/fleet-lineage/lineage.ts';
import type { SnapshotNode } from '../../../../src/operator/fleet-snapshots/client.ts';
import { fleetsOf } from '../../../../src/operator/publish/draft.ts';
import { writeRequest } from '../../../../src/platform/x509.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import { World } from '../../../protocol/trust/world.ts';

function requestBy(seed: number, hosts: string[]): Promise<string> {
  const key = new Uint8Array(32).fill(seed);
  return writeRequest(p256.getPublicKey(key), hosts, async (bytes) => p256.sign(bytes, key));
}

test("a certificate renewal request must have the node's key and host names, and a dropped name is no longer contacted", async () => {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-addresses-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const first = await requestBy(1, ['old.example']);
  const site = { name: 'node-1', url: 'https://new.example', aliases: [] } as unknown as Site;
  const folder = {
    deployment: { at: (path: string) => join(home, path) },
    ceremonies: {
      entry: { fleets: [{ nodes: [{ ...site, url: 'https://old.example' }] }] },
      tokensOf: () => ({ active: site.name }),
      files: () => [first],
      all: [],
    },
  } as unknown as Folder;
  const renew = (seed: number, host: string) => {
    const node = { url: site.url, call: async () => ({ pem: await requestBy(seed, [host]) }) };
    return renewRequest(folder, site, [node as SnapshotNode]);
  };
  await expect(renew(2, 'new.example')).rejects.toThrow('another key or name');
  await expect(renew(1, 'other.example')).rejects.toThrow('another key or name');
  expect(possibleUrls(folder, site)).toEqual([site.url, 'https://old.example']);
  await renew(1, 'new.example');
  expect(possibleUrls(folder, site)).toEqual([site.url]);
});

test.each(['', '*.example', 'two words', 'a\0b', 'a'.repeat(254)])(
  'a core refuses a certificate request for an invalid host name (%#)',
  (host) => {
    expect(() => v.parse(certificateRequest.request, { hosts: ['a.example'] })).not.toThrow();
    expect(() => v.parse(certificateRequest.request, { hosts: [host] })).toThrow();
  },
);

test("only a log's first fleet entry may change a replaced node's URL, and it may change nothing else", () => {
  const world = new World();
  const before = world.entry();
  const fleet = fleetsOf(before)[0]!;
  const check = (sequence: number, change: object) => () => {
    const node = { ...fleet.nodes[0]!, ...change };
    const entry = world.entry({
      sequence,
      previous: sequence === 1 ? NO_ID : before.digest,
      fleets: [{ ...fleet, nodes: fleet.nodes.with(0, node) }],
    });
    const listed = entry.fleets[0]!;
    const absent = [{ node: listed.nodes[0]!.id, signed: NO_ID }];
    requireUnchangedAbsentees(entry, { ...listed, absent }, before, listed.nodes[1]!.id);
  };
  const url = 'https://new.example';
  expect(check(1, { url })).not.toThrow();
  expect(check(2, { url })).toThrow('differently');
  expect(check(1, { url, operator: 'Another' })).toThrow('differently');
});
