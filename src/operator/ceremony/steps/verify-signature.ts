import { fastVerify } from '#platform/openssl';
import type { Verify } from '#protocol/statements';

/** ECDSA P-256, with one cache for all steps: a command of `deploy` verifies each transcript several times. */
export const verifySignature: Verify = fastVerify();
