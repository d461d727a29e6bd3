/**
 * Takes one fleet through each kind of disaster, with an account for each way in which two features can
 * collide.
 */
import { expect, test } from 'vitest';
import { play } from './play.ts';
import type { Action, FleetStep, UserStep } from './scenarios.ts';

const on = (user: string, device: UserStep['device'], ...actions: Action[]): UserStep[] =>
  actions.map((action) => ({ user, device, action }));
const fleet = (event: FleetStep['event'], site = 0): FleetStep => ({ event, site });

test('accounts behave as the model says through a fixed sequence of disasters', {
  timeout: 600_000,
}, async () => {
  const failures = await play(3, [
    fleet('readmission'),
    ...on('later', 'phone', 'passcode'),
    ...on('deleted', 'tablet', 'passcode', 'code'),
    ...on('held', 'phone', 'passcode'),
    ...on('interrupted', 'phone', 'passcode'),
    ...on('coded', 'phone', 'passcode', 'code', 'remove passcode'),
    ...on('locked', 'phone', 'passcode'),
    ...on('replaced', 'phone', 'passcode', 'code', 'replace', 'delete with an old key'),
    {
      user: 'replaced',
      device: 'phone',
      action: 'passcode',
      interruption: { messages: 0, afterVotes: true },
    },
    ...on('replaced', 'tablet', 'delete'),
    fleet('snapshot'),
    ...on('coded', 'tablet', 'delete'),
    ...on('locked', 'phone', 'passcode', 'lock'),
    ...on('later', 'phone', 'passcode'),
    ...on('deleted', 'tablet', 'delete'),
    {
      user: 'interrupted',
      device: 'phone',
      action: 'passcode',
      interruption: { messages: 0, afterVotes: true },
    },
    fleet('restore without a site', 2),
    ...on('interrupted', 'phone', 'read', 'startOver'),
    ...on('held', 'phone', 'recover', 'rotate', 'delete'),
    fleet('four days'),
    fleet('four days'),
    ...on('held', 'phone', 'resume'),
    ...on('deleted', 'tablet', 'read'),
    ...on('coded', 'tablet', 'read'),
    ...on('interrupted', 'phone', 'finishStartOver', 'delete with an old key'),
    fleet('return'),
    fleet('heal', 0),
    fleet('outage', 1),
    ...on('held', 'new', 'read'),
    ...on('later', 'phone', 'startOver'),
    fleet('readmission'),
    fleet('eight days'),
    ...on('later', 'phone', 'finishStartOver'),
  ]);
  expect(failures.map(({ report }) => report).join('\n\n')).toBe('');
});
