/** `holdfast cancel`. */
import type { Command } from 'commander';
import { print, printJson, say } from '#platform/output';
import { cancelAnnounced } from '../device/account/cancel.ts';
import { describeAnnounced, wayName } from '../device/format.ts';
import { type CommonOptions, command, homeOf, type UnlockOptions, withUnlockOptions } from './options.ts';
import { unlockOf } from './unlock.ts';

const OUTCOMES = {
  cancelled: 'is cancelled, for good',
  late: 'came into force already',
} as const;

export function cancel(): Command {
  return withUnlockOptions(
    command(
      'cancel',
      'object to replacements and deletions that are announced for your account',
      'holdfast cancel',
    ),
  ).action(async (options: CommonOptions & UnlockOptions) => {
    const done = await cancelAnnounced(
      homeOf(options),
      unlockOf(options),
      (waiting) => {
        for (const { way } of waiting) say(`announced: ${describeAnnounced(way)}`);
      },
      say,
    );
    if (options.json) return printJson(done.map((one) => ({ ...one, way: one.way.kind })));
    if (done.length === 0) print('Nothing is announced for your account.');
    for (const { way, outcome } of done)
      print(
        `The ${way.kind === 'contacts' ? 'recovery by' : 'replacement of'} your ${wayName(way)} ${OUTCOMES[outcome]}.`,
      );
  });
}
