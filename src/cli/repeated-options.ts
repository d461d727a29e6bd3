/** Commander lets a second value of an option replace the first. This refuses it instead. */
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';

/** Whether nothing is dropped: the value is the same, or is a list that has grown. */
const keeps = (now: unknown, before: unknown): boolean =>
  isDeepStrictEqual(Array.isArray(now) && Array.isArray(before) ? now.slice(0, before.length) : now, before);

export function refuseRepeatedOptions(command: Command): void {
  for (const option of command.options.filter(({ variadic }) => !variadic)) {
    let before: unknown;
    // Commander's own listener has stored the value by then.
    command.on(`option:${option.name()}`, () => {
      const now: unknown = command.getOptionValue(option.attributeName());
      if (before !== undefined && !keeps(now, before))
        command.error(`error: option '${option.flags}' is given twice with different values, and takes one`);
      before = now;
    });
  }
}
