/** Makes and checks signatures with OpenSSL, which is ten times as fast. Import it before the SDK. */
import { vi } from 'vitest';

vi.mock('../../src/protocol/registration/unlock.ts', async (original) => {
  const { createPrivateKey, sign } = await import('node:crypto');
  const { fastVerify } = await import('../../src/platform/openssl/verify.ts');
  const keys = new WeakMap<object, ReturnType<typeof createPrivateKey>>();
  const sec1 = (scalar: Uint8Array) =>
    `30310201010420${Buffer.from(scalar).toString('hex')}a00a06082a8648ce3d030107`;
  return {
    ...(await original<object>()),
    verifyP256: fastVerify(),
    signWithUnlock: (scalar: { reveal(): Uint8Array }, bytes: Uint8Array) => {
      const key =
        keys.get(scalar) ??
        createPrivateKey({ key: Buffer.from(sec1(scalar.reveal()), 'hex'), format: 'der', type: 'sec1' });
      keys.set(scalar, key);
      return Uint8Array.from(sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }));
    },
  };
});
