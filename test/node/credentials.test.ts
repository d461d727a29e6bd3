/** The TLS certificate that a node issues to itself for its peers. */

import { X509Certificate } from 'node:crypto';
import { afterEach, expect, it, vi } from 'vitest';
import { issueLeaf } from '../../src/node/core/tls.ts';
import { leafCredentials } from '../../src/node/server/peers/credentials.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { newFleet, signWith } from './server/http/fleet.ts';

afterEach(() => {
  vi.useRealTimers();
});

it.each([
  [5, true],
  [40, false],
  [-40, false],
])(
  "a node's certificate stays valid or is reissued when a clock that was %i days ahead is corrected",
  async (days, atOnce) => {
    vi.useFakeTimers({ toFake: ['setInterval'] });
    const [node = expect.fail('a node')] = newFleet().nodes;
    const now = Date.now();
    let time = now + days * DAY_MS;
    const request = {
      node: node.id,
      tlsKey: node.tls.publicKey,
      sign: signWith(node.identity.privateKey),
      clock: () => time,
    };
    const key = node.tls.privateKey.export({ format: 'pem', type: 'pkcs8' });
    const credentials = await leafCredentials(
      () => issueLeaf(request),
      request.clock,
      { key },
      (error) => expect.fail(String(error)),
    );
    const isValid = () => {
      const { validFrom, validTo } = new X509Certificate(String(credentials.current().cert));
      return Date.parse(validFrom) <= now && now < Date.parse(validTo);
    };
    expect(isValid()).toBe(atOnce);
    time = now;
    vi.advanceTimersByTime(60_000);
    await expect.poll(isValid).toBe(true);
    credentials.stop();
  },
);
