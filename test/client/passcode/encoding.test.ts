import { expect, it } from 'vitest';
import { passcodeInputs, passcodeSalt } from '../../../src/client/vault/passcode/encoding.ts';
import { choosePasscode, normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { fromUtf8, utf8 } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import type { Registration } from '../../../src/protocol/registration/registration.ts';

const LATIN1 = Buffer.from('Grüße aus Köln\r\n', 'latin1');
const MARKED = utf8('\u200e604917\u200b\n');

async function tried(typed: Uint8Array, salt: Uint8Array): Promise<string[]> {
  const inputs = await passcodeInputs(typed, async () => ({ core: { kdf: { salt } } }) as Registration);
  return inputs.map((input) => fromUtf8(input.reveal()));
}

const saltOf = (passcode: string): Uint8Array => passcodeSalt(normalisePasscode(passcode), systemRandom);

it('a passcode stored by this release is tried only with invisible marks removed, and input that is not UTF-8 is rejected', async () => {
  expect(await tried(MARKED, saltOf('604917'))).toEqual(['604917']);
  await expect(tried(LATIN1, saltOf('604917'))).rejects.toThrow(/not UTF-8/);
  await expect(tried(utf8('K\ufffdln 77'), saltOf('604917'))).rejects.toThrow(/wrong encoding/);
});

it('a passcode stored by an earlier release is tried in that release’s encoding first, and then in the normalised one', async () => {
  expect(await tried(MARKED, new Uint8Array(16))).toEqual(['\u200e604917\u200b', '604917']);
  expect(await tried(LATIN1, new Uint8Array(16))).toEqual([
    'Gr\ufffd\ufffde aus K\ufffdln',
    'Grüße aus Köln',
  ]);
});

it('a passcode with invisible marks is not tagged as plain when it moves to another fleet', async () => {
  expect((await tried(MARKED, saltOf('\u200e604917\u200b')))[0]).toBe('\u200e604917\u200b');
});

it.each<[string, Uint8Array]>([
  ['a byte order mark and CRLF', utf8('\ufeff604917\r\n')],
  ['blank lines', utf8('\n\n604917\n')],
  ['UTF-16', Buffer.from('\ufeff604917\r\n', 'utf16le')],
  ['notes in Latin-1 below it', Buffer.from('604917\nKöln', 'latin1')],
])('a passcode with %s is tried in one form only, whichever release stored it', async (_, typed) => {
  expect(await tried(typed, new Uint8Array(16))).toEqual(['604917']);
});

it('`choosePasscode` rejects a passcode that nobody could type again', async () => {
  for (const typed of ['\u200e604917', 'Gr\ufffd\ufffde aus K\ufffdln'])
    await expect(choosePasscode(typed)).rejects.toThrow(/type it by hand/);
});
