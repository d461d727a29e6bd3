/** Uses up guesses. */
import { expect } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import type { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';

const BUSY_MS = 60_000;

/**
 * A guess that too few nodes answered is repeated, which does not count it again. If it was the last one, the
 * passcode may be locked by then.
 */
export async function guessWrongly(device: VaultClient, times: number): Promise<void> {
  for (let i = 0; i < times; i += 1) {
    const guess = () => device.recover(PASSCODE, normalisePasscode(`wrong ${i}`));
    await expect
      .poll(guess, { timeout: BUSY_MS })
      .toMatchObject({ kind: expect.stringMatching(i === 9 ? /^(wrong|locked)$/ : /^wrong$/) });
  }
}
