/** Tests `tryFleets`, with which a restore asks one fleet after the other for the backup key. */
import { expect, test } from 'vitest';
import { tryFleets } from '../../../src/backup/device/fleet/candidate-fleets.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { type Code, fail } from '../../../src/protocol/base/errors.ts';

const asking = (...answers: readonly (Code | 'key')[]) =>
  tryFleets(answers as readonly string[] as readonly Id[], async (answer: string) =>
    answer === 'key' ? answer : fail(answer as Code, 'no'),
  );

test.each(['not-found', 'no-quorum', 'rate-limited'] as const)(
  'a fleet that says %s does not hide the key in the next one',
  async (code) => {
    expect(await asking(code, 'key')).toBe('key');
  },
);

test('`tryFleets` reports a missing key only if every fleet says so', async () => {
  await expect(asking('not-found', 'not-found')).rejects.toMatchObject({ code: 'not-found' });
  await expect(asking('not-found', 'no-quorum')).rejects.toMatchObject({ code: 'no-quorum' });
});

test('a wrong passcode is not tried at the next fleet', async () => {
  await expect(asking('wrong-passcode', 'key')).rejects.toMatchObject({ code: 'wrong-passcode' });
});
