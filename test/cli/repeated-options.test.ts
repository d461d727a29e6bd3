/** In every command, a repeated option adds up or is refused. */
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { refuseRepeatedOptions } from '../../src/cli/program.ts';
import { holdfast } from './holdfast.ts';

const withSubcommands = (command: Command): Command[] => [
  command,
  ...command.commands.flatMap(withSubcommands),
];
const PAIRS = [
  ['3', '5'],
  ['a=http://127.0.0.1:3', 'b=http://127.0.0.1:5'],
  ['127.0.0.1:3', '127.0.0.1:5'],
];

it.for(Object.values(commands).flatMap((listed) => Object.entries(listed)))(
  '%s drops no value, and takes the same one twice',
  async ([, { load }]) => {
    for (const command of withSubcommands(await load())) {
      refuseRepeatedOptions(command.exitOverride().configureOutput({ writeErr: () => undefined }));
      for (const option of command.options.filter(({ required }) => required)) {
        const give = (value = ''): string => {
          try {
            command.parseOptions([`${option.long}=${value}`]);
            const stored = command.getOptionValue(option.attributeName());
            return JSON.stringify(stored instanceof Map ? [...stored] : stored);
          } catch (error) {
            return `refused: ${(error as Error).message}`;
          }
        };
        const pairs = option.argChoices
          ? [option.argChoices]
          : PAIRS.slice(/<\w+=/.test(option.flags) ? 1 : 0);
        const [first, second] = pairs.find(([one]) => !give(one).startsWith('refused')) ?? [];
        if (second === undefined) continue;
        expect(give(first), option.flags).not.toMatch(/^refused/);
        const mustAddUp = /may be repeated|<\w+=/.test(option.flags + option.description);
        expect(give(second), option.flags).toMatch(mustAddUp ? /^\[.*3.*5/ : /given twice|^\[.*3.*5/);
      }
    }
  },
);

it.each([
  ['backup', 'folder', '--to', 'usb', '--exclude-from', 'one', '--exclude-from', 'two'],
  ['node', 'start', '--config', 'one', '--config=two'],
])('%s ends with 2 then', async (...args) => {
  expect(await holdfast(...args)).toMatchObject({ code: 2, err: expect.stringContaining('given twice') });
});
