/**
 * Turns the outcome of a deposit into words for the person. The note tells a later command what the deposit
 * was for.
 */
import { type Deposited, failWithCause } from '#client';
import { fail, systemRandom, toHex } from '#protocol/base';
import { describeSeconds } from '../format.ts';

/** The recipient and a random part, so that every deposit has its own note. */
export function makeNote(recipient: string): string {
  return `${recipient} ${toHex(systemRandom(8))}`;
}

/** @returns undefined for a deletion, which has no note */
export function recipientOfNote(note: string | undefined): string | undefined {
  return note?.split(' ')[0];
}

const HELD_ELSEWHERE =
  'another fleet holds a backup key of this account, or has not ruled that out. Move the key here with holdfast move. If the key is lost, free the account with holdfast delete --announce, or with --freed if a stranger registered it';

/**
 * @param note the note of the deposit; undefined for a deletion
 * @throws `cooling-off`, `stale-generation`, `cancelled`, `held-elsewhere`, or as `failWithCause`
 */
export function expectDeposited(
  outcome: Deposited,
  note?: string,
): Extract<Deposited, { kind: 'deposited' }> {
  switch (outcome.kind) {
    case 'deposited':
      // A device has only one open deposit. An earlier, interrupted change is finished first.
      if (outcome.note !== note)
        fail(
          'stale-generation',
          'this command finished an earlier, interrupted change instead: run it again',
        );
      return outcome;
    case 'waiting':
      return fail(
        'cooling-off',
        `the change is announced: it takes effect in ${describeSeconds(outcome.secondsLeft)} unless the owner objects`,
        {
          secondsLeft: outcome.secondsLeft,
        },
      );
    case 'superseded':
      return fail(
        'stale-generation',
        'another device deposited a key meanwhile: restore from its backup first',
      );
    case 'refused':
    case 'unfinished': {
      const codes = outcome.refusals.map(({ refusal }) => refusal.refused);
      if (codes.includes('cancelled')) return fail('cancelled', 'the owner of the account objected');
      if (codes.includes('held-elsewhere')) return fail('held-elsewhere', HELD_ELSEWHERE);
      return failWithCause(
        outcome,
        'too few nodes accepted the change; it is saved on this device, and the next command continues it',
      );
    }
  }
}
