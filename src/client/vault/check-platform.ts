/**
 * Checks before any guess that this platform can decrypt the backup key. Otherwise a right passcode would
 * look wrong.
 */
import { fail, requireGlobal, toHex } from '#protocol/base';
import type { Argon2id } from '#protocol/client';
import { requireRequestGlobals } from './transport/platform-fetch.ts';

/**
 * Argon2id parameters for the self-test. It uses several lanes, several passes and binary input, because
 * native libraries fail at each of these.
 */
const TRIAL = { kind: 'argon2id', memoryKiB: 64, passes: 3, parallelism: 4 } as const;
const TRIAL_HASH = 'c3d79c9dcae911ca02f85773f03debf60fe3914b79bf510b8b906d8aa027cbee';

const bytes = (length: number) => Uint8Array.from({ length }, (_, i) => (i * 139) % 256);

/**
 * Checks that this platform has what the client needs. `connect` calls it automatically.
 * @param argon2id your own implementation, which is checked against a test vector
 * @throws `configuration`, which names what is missing or wrong
 */
export async function checkPlatform(argon2id?: Argon2id): Promise<void> {
  requireGlobal('crypto.getRandomValues');
  requireRequestGlobals();
  if ('\uff11e\u0301'.normalize?.('NFKC') !== '1\u00e9')
    fail('configuration', 'this platform does not normalise Unicode, so passcodes would differ from others');
  if (argon2id === undefined) return;
  let got: string;
  try {
    got = toHex(await argon2id(bytes(32), bytes(16), TRIAL));
  } catch (cause) {
    return fail('configuration', `argon2id must return 32 bytes, and fails: ${cause}`, {}, cause);
  }
  if (got !== TRIAL_HASH)
    fail(
      'configuration',
      'argon2id gives a wrong answer: expected version 0x13, memory in KiB, and raw bytes',
    );
}
