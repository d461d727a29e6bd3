/**
 * An app for lost-device.test.ts, with the SDK of any checkout.
 *
 * node lost-device-program.ts CHECKOUT PROFILE STORAGE USER PASSCODE secret NAME
 * node lost-device-program.ts CHECKOUT PROFILE STORAGE USER PASSCODE rotate NEW_PASSCODE UNWRITABLE_NODE...
 * node lost-device-program.ts CHECKOUT PROFILE STORAGE USER PASSCODE fill NEW_PASSCODE
 */
import { readFileSync } from 'node:fs';
import { setDefaultCACertificates } from 'node:tls';
import { sdkEntry } from '../sdk-entry.ts';

const [checkout = '', file = '', storage = '', user, passcode = '', action, value = '', ...unwritable] =
  process.argv.slice(2);
const sdk: typeof import('../../src/client/platforms/node/index.ts') = await import(
  sdkEntry('/node', checkout)
);
const profile = JSON.parse(readFileSync(file, 'utf8'));
setDefaultCACertificates(
  readFileSync(profile.caFile, 'utf8').match(/-----BEGIN.*?END CERTIFICATE-----/gs) ?? [],
);

const vault = await sdk.connect({
  profile,
  storage: sdk.fileStorage(storage),
  async login({ clientKey }) {
    const answer = await fetch(`${profile.accounts}/login`, {
      method: 'POST',
      body: JSON.stringify({ user, clientKey }),
    });
    return ((await answer.json()) as { pass: string }).pass;
  },
  fetch: (url, init) =>
    url.endsWith('/register') && unwritable.some((node) => url.startsWith(node))
      ? Promise.reject(new TypeError('offline'))
      : fetch(url, init),
});
const got = await vault.recover(passcode);
if (got.kind !== 'opened') throw new Error(got.kind);
if (action === 'fill')
  await vault.rotate(got.key, value, {
    earlierKeys: Array.from({ length: 149 }, () => crypto.getRandomValues(new Uint8Array(32))),
  });
else if (action === 'rotate')
  process.stdout.write(`${(await vault.rotate(got.key, value)).unfinished.length} unfinished`);
else {
  await vault.setSecret(got.key, value, Buffer.from(value));
  const values = [...(await vault.secrets(got.key)).values()].map((bytes) => String(Buffer.from(bytes)));
  process.stdout.write(values.sort().join(' '));
}
