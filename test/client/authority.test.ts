/**
 * Tests that a profile's certificate authority applies only to the nodes, and that errors name their cause.
 */
import { expect, test } from 'vitest';
import { filesOf } from '../../src/client/platforms/react-native/expo-files.ts';
import { fetchUnder } from '../../src/client/vault/authority.ts';
import { whyFetchFailed } from '../../src/protocol/base/fetch.ts';

const ca = '-----BEGIN CERTIFICATE-----';
const NODE = 'https://node.invalid/v1/status';
const answering = (text: string) => async () => new Response(text);
const failing = () => Promise.reject(new TypeError('Failed to fetch'));

test("fetchUnder trusts the profile's CA for the nodes, but not for the token exchange", async () => {
  const send = fetchUnder(
    { tenant: 'a', ca, exchange: 'https://login.invalid/x/' },
    answering('system'),
    answering,
  );
  const trustOf = async (url: string) => (await send(url, {})).text();
  expect([await trustOf(NODE), await trustOf('https://login.invalid/x/token')]).toEqual([ca, 'system']);
  expect(() => fetchUnder({ tenant: 'a', ca: 'ca.pem' }, failing)).toThrow('expected certificates in PEM');
});

test.each([
  [{ ca }, undefined, 'Failed to fetch: this platform cannot use "ca"'],
  [{ caFile: 'ca.pem' }, answering, 'Failed to fetch: only Node reads "caFile"'],
])(
  'a failed request says so if the platform cannot use %o of the profile',
  async (members, trusting, words) => {
    const send = fetchUnder({ tenant: 'a', ...members }, failing, trusting);
    expect(await send(NODE, {}).catch(whyFetchFailed)).toContain(words);
  },
);

test.each([
  ['java.io.IOException: write failed: ENOSPC (No space left on device)', 'ENOSPC'],
  ['The file “a” couldn’t be saved because there isn’t enough space.', 'ENOSPC'],
  ['open failed: EACCES (Permission denied)', 'EACCES'],
  ['something else', 'EIO'],
])("Expo's error %s gets a POSIX code and keeps its cause", (message, code) => {
  const cause = new Error(message);
  class Directory {
    create(): void {
      throw cause;
    }
  }
  expect(() => filesOf({ Directory } as never).makeFolder('/a')).toThrow(
    expect.objectContaining({ code, cause }),
  );
});
