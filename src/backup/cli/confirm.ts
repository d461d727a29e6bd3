/** Asks at a terminal before a command destroys a key, or a way to it. */
import { Option } from 'commander';
import { say } from '#platform/output';
import { confirmed, Stopped } from '#platform/prompts';
import type { ConfirmLoss } from '../device/ui.ts';
import type { CommonOptions } from './options.ts';

export interface ConfirmOptions {
  readonly yes?: true;
}

export const yesOption = (): Option => new Option('--yes', 'do not ask for confirmation at a terminal');

export const isScript = (options: CommonOptions & ConfirmOptions): boolean =>
  options.yes === true || Object.keys(options).some((name) => name.endsWith('Fd'));

/**
 * Scripts are never asked: they have no terminal, or pass a secret on a descriptor.
 * @param options all options of the command
 * @param inScript what happens instead of the question; by default a warning
 */
export function confirmLoss(
  options: CommonOptions & ConfirmOptions,
  inScript: ConfirmLoss = async (loss) => say(`warning: ${loss}`),
): ConfirmLoss {
  return async (loss) => {
    const answer = isScript(options) ? undefined : await confirmed(`${loss}\nGo on?`);
    if (answer === undefined) await inScript(loss);
    // A no is not an error: the command ends as after Ctrl-C.
    else if (!answer) throw new Stopped('SIGINT');
  };
}
