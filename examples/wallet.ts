/** A wallet that keeps its seeds in the vault, under a PIN of four digits. It needs no storage of its own. */
import { type ConnectOptions, connect, generateKey, HoldfastError } from '@holdfast/client';

/** Opens the wallet on any device, and makes it at the first use. @returns undefined if the PIN is wrong */
export async function openWallet(options: ConnectOptions, pin: string) {
  const vault = await connect({ ...options, policy: { pinDigits: 4, guesses: 5 } });
  if ((await vault.status()).kind === 'nothing') await vault.store(pin, generateKey());
  const got = await vault.recover(pin);
  if (got.kind === 'wrong' && got.sure) return undefined;
  if (got.kind !== 'opened') throw new Error(`the vault did not open: ${got.kind}`);

  /** Returns the seed of this name, and makes it if there is none. */
  return async function seed(name: string): Promise<Uint8Array> {
    const kept = (await vault.secrets(got.key)).get(name);
    if (kept !== undefined) return kept;
    const made = crypto.getRandomValues(new Uint8Array(64));
    try {
      await vault.setSecret(got.key, name, made);
      return made;
    } catch (error) {
      // Another device may have been faster. Then its seed counts.
      const isTaken = error instanceof HoldfastError && error.code === 'not-allowed';
      return (isTaken && (await vault.secrets(got.key)).get(name)) || Promise.reject(error);
    }
  };
}
