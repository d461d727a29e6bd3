/** Checks the invariant that no state contradicts itself. */
import { expect } from 'vitest';
import type { AccountState } from '../../../src/client/index.ts';

const NEED_KEY = [
  'checkPasscode',
  'changePasscode',
  'addMethod',
  'removeMethod',
  'cancelPendingChanges',
  'reportLostDevice',
  'finishRotation',
  'turnOff',
];

export function expectConsistent(state: AccountState): void {
  const { screen, alerts, actions, methods, guessesLeft, retryAtMs, resetAtMs, canBackUp, problem } = state;
  const kinds = alerts.map(({ kind }) => kind);
  const hasPasscode = methods.some(({ kind }) => kind === 'passcode');
  const implies = (premise: unknown, conclusion: unknown) => !premise || Boolean(conclusion);
  const rules = {
    'guesses are shown exactly for a usable passcode': hasPasscode
      ? Number(guessesLeft) > 0
      : guessesLeft === undefined,
    'only a usable passcode has a delay': implies(retryAtMs, hasPasscode),
    'a date is shown exactly for a reset': screen.startsWith('reset') === (resetAtMs !== undefined),
    'a failure never looks like off': implies(screen === 'off', !problem && methods.length === 0),
    'unavailable names its cause': implies(screen === 'unavailable', problem),
    'needs-unlock has a method': implies(
      screen === 'needs-unlock',
      methods.length > 0 || state.hasPrintedKey,
    ),
    'locked has no passcode': implies(screen === 'locked', !hasPasscode),
    'a locked passcode is not listed': implies(kinds.includes('passcode-locked'), !hasPasscode),
    'only on backs up': implies(canBackUp, screen === 'on'),
    'an alert says why on does not back up': implies(
      screen === 'on' && !canBackUp,
      ['unfinished-rotation', 'no-recovery-method', 'outdated-fleet-keys'].some((kind) =>
        kinds.includes(kind as never),
      ),
    ),
    'on has the current key': implies(
      screen === 'on',
      !kinds.includes('key-replaced') && !kinds.includes('key-deleted'),
    ),
    'only on offers what needs the key': implies(
      actions.some((action) => NEED_KEY.includes(action)),
      screen === 'on',
    ),
    'only off offers turnOn': actions.includes('turnOn') === (screen === 'off'),
    'only reset-ready offers finishReset': actions.includes('finishReset') === (screen === 'reset-ready'),
    'each alert has offered actions': alerts.every(
      (alert) => alert.actions.length > 0 && alert.actions.every((action) => actions.includes(action)),
    ),
    'a pending change cannot be dismissed': alerts.every(
      (alert) => alert.kind !== 'pending-change' || !alert.actions.includes('dismiss'),
    ),
    'urgent alerts come first': alerts.every(({ isUrgent }, i) =>
      implies(isUrgent, alerts[i - 1]?.isUrgent ?? true),
    ),
    'ids are distinct': new Set(alerts.map(({ id }) => id)).size === alerts.length,
    'messages are whole': alerts.every(
      ({ message }) => /^[A-Z0-9].*\.$/.test(message) && !/undefined|NaN/.test(message),
    ),
  };
  const broken = Object.entries(rules).flatMap(([rule, holds]) => (holds ? [] : rule));
  expect(broken, JSON.stringify(state)).toEqual([]);
}
