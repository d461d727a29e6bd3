/** Lets a device without a JIT leave P-256 and SHA-256 to native code. */
export { usePrimitives } from '../device/native-primitives.ts';
export type { VaultPrimitives } from '../device/primitive-vectors.ts';
