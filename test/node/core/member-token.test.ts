/** A member refuses new work by the wait at its token (member.test.ts), so it must see that wait. */
import { expect, onTestFinished, test } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { memberToken } from '../../../src/node/core/startup/member-token.ts';
import { fastVerify } from '../../../src/platform/openssl/verify.ts';
import { makeSoftHsm } from '../../hsm/pkcs11/softhsm.ts';

test("a member's estimated wait rises and falls with its HSM token's queue", async () => {
  const hsm = makeSoftHsm(['node']);
  createNodeKeys({ ...hsm.config('node'), pages: 1 });
  const token = await openToken(hsm.config('node'));
  onTestFinished(() => token.close().then(() => hsm.remove()));
  const seen = memberToken(token, token.counters, fastVerify());
  const calls = Array.from({ length: 100 }, () => seen.sign(new Uint8Array(1)));
  await Promise.race(calls);
  expect(seen.waitMs).toBeGreaterThan(0);
  await Promise.all(calls);
  expect(seen.waitMs).toBe(0);
});
