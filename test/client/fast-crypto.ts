/**
 * Speeds up the curve arithmetic, which would take most of a scenario's time and has its own tests. Import it
 * before the SDK.
 */
import './fast-signatures.ts';
import { vi } from 'vitest';
import { useNativeBase64url } from '../../src/platform/native-base64url.ts';
import { hashWithOpenSsl } from '../../src/platform/openssl/hash.ts';
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';
import type * as Points from '../../src/protocol/oprf/point.ts';

vi.mock('../../src/protocol/oprf/point.ts', async (original) => {
  const { LruCache } = await import('../../src/protocol/base/lru-cache.ts');
  const points = await original<typeof Points>();
  const decoded = new LruCache<string, Points.Point>(4096);
  return {
    ...points,
    decodePoint: (bytes: Uint8Array) =>
      decoded.get(Buffer.from(bytes).toString('hex'), () => points.decodePoint(bytes)),
  };
});

hashWithOpenSsl();
multiplyWithOpenSsl();
useNativeBase64url();
