/** Tests that the answer to a reminder is a guess only while all guesses are left. */
import '../../client/backup-account/world.ts';
import { expect, test } from 'vitest';
import { utf8 } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { askAsReminder, checkPasscode } from '../../../src/backup/device/account/passcode.ts';
import type { Prompt } from '../../../src/platform/terminal/secret-prompt.ts';
import { DAY_MS, withLongTimeouts } from '../../client/backup-account/world.ts';
import { NEW_PIN, PIN, setUp, typing } from './terminal.ts';

withLongTimeouts();

test('an answer is not checked if somebody has used a guess while the prompt was open', async () => {
  const { world, laptop, other } = await setUp();
  const answer = (ask: Prompt) =>
    laptop.try((session) => checkPasscode(session, { method: PASSCODE, ask: askAsReminder(session, ask) }));
  world.fleet.memory.advance(DAY_MS);
  expect((await answer(typing(PIN))).error).toBeUndefined();

  world.fleet.memory.advance(30 * DAY_MS);
  const raw = () => other.recover(NEW_PIN).then(() => utf8('160934'));
  expect((await answer(Object.assign(typing('160934'), { raw }))).error?.message).toContain('not checked');
  const reading = await laptop.run(({ account }) => account.refresh().then(() => account.lastReading()));
  expect(reading?.passcode?.guessesUsed).toBe(1);
});
