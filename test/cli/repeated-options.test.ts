/**
 * Tests that in every command, a repeated option either accumulates or takes its last value with a warning.
 */
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { warnOfRepeatedOptions } from '../../src/cli/program.ts';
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
  '%s drops no value of a repeated option silently, and accepts the same value twice',
  async ([, { load }]) => {
    for (const command of withSubcommands(await load())) {
      const warnings: string[] = [];
      command.exitOverride().configureOutput({ writeErr: () => undefined });
      warnOfRepeatedOptions(command, (text) => warnings.push(text));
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
        expect(warnings).toEqual([]);
        const stored = give(second);
        const mustAddUp = option.variadic || /may be repeated|<\w+=/.test(option.flags + option.description);
        // A value may be resolved to a path, and the checkout's own may have these digits.
        const addsUp = /^\[.*3.*5/.test(stored.replaceAll(process.cwd(), ''));
        expect(stored, option.flags).not.toMatch(/^refused/);
        expect(addsUp || !mustAddUp, option.flags).toBe(true);
        expect(warnings.splice(0), option.flags).toEqual(
          addsUp ? [] : [expect.stringContaining(option.flags)],
        );
        if (!addsUp) expect(stored).toBe(JSON.stringify(option.parseArg?.(second, undefined) ?? second));
      }
    }
  },
);

it('the CLI warns of a repeated option, and uses its last value', async () => {
  const { err } = await holdfast('node', 'start', '--config', 'first.json', '--config=last.json');
  expect(err).toMatch(/^warning: .*--config.* the last one counts\n.*last\.json/);
  expect(err).not.toContain('first.json');
});
