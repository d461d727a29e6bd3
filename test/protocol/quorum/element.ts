/** Stands for a blinded guess, in tests of rules that only compare them. */
export const element = (byte: number): Uint8Array<ArrayBuffer> => new Uint8Array(33).fill(byte);
