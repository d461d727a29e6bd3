/** An unset shell variable gives an option an empty value, which must not count as 0. */
import { expect, it } from 'vitest';
import { secretOption } from '../../src/backup/cli/options.ts';
import { seconds } from '../../src/platform/terminal/arguments.ts';

const descriptor = (text: string) => secretOption('passcode', 'the passcode').parseArg!(text, undefined);

it.each(['', ' ', '-1', '1.5', '0x10', 'soon'])(
  '%j is no number of seconds, and no file descriptor',
  (text) => {
    expect(() => seconds(text)).toThrow('expected seconds');
    expect(() => descriptor(text)).toThrow('file descriptor');
  },
);

it('digits are read as they are', () => {
  expect([seconds('0'), seconds('86400'), descriptor('3')]).toEqual([0, 86_400, 3]);
});
