/** Kills each action at each of its writes. The same call then finishes it, and no invariant breaks on the way. */
import './world.ts';
import { expect, test } from 'vitest';
import { stride } from '../../sweep.ts';
import { inScenario, type PhoneStep, type Step } from './scenario.ts';
import { type Kind, withLongTimeouts } from './world.ts';

withLongTimeouts();

const call = (
  action: PhoneStep['action'],
  kind: Kind = 'passcode',
  phone: PhoneStep['phone'] = 0,
): PhoneStep => ({ phone, action, kind, choice: 0 });
const RIPE_RESET: Step[] = [
  call('turnOn', 'passcode', 1),
  call('addMethod', 'recovery-code', 1),
  call('requestReset'),
  { event: 'eight days' },
];

const CASES: [name: string, before: Step[], step: PhoneStep][] = [
  ['turnOn with a passcode', [], call('turnOn')],
  ['turnOn with a recovery code', [], call('turnOn', 'recovery-code')],
  ['turnOn with a passkey', [], call('turnOn', 'passkey')],
  ['unlock during a reset', [call('turnOn', 'passcode', 1), { thief: 'requests a reset' }], call('unlock')],
  ['unlock with a move', [call('turnOn', 'recovery-code', 1), { event: 'new fleet' }], call('unlock')],
  ['changePasscode', [call('turnOn', 'passkey')], call('changePasscode')],
  ['addMethod', [call('turnOn')], call('addMethod', 'passkey')],
  ['requestReset', [call('turnOn', 'passcode', 1)], call('requestReset')],
  ['finishReset with a passcode', RIPE_RESET, call('finishReset')],
  ['finishReset with a passkey', RIPE_RESET, call('finishReset', 'passkey')],
  [
    'reportLostDevice',
    [call('turnOn', 'recovery-code'), call('unlock', 'passcode', 1)],
    call('reportLostDevice'),
  ],
  ['turnOff', [call('turnOn', 'recovery-code')], call('turnOff')],
];

test.for(CASES)(
  '%s succeeds when it is repeated after the app was killed',
  { timeout: 900_000 },
  async ([name, before, step]) => {
    let isReached = true;
    // Start each case at another moment, so that a short run samples kills both before and after a write.
    for (let at = name.length % stride(5); isReached; at += stride(5))
      await inScenario(3, async (scenario) => {
        for (const earlier of before) await scenario.play(earlier);
        const killed = await scenario.act({ ...step, fault: { kind: 'kill', at } });
        isReached = killed.isReached;
        if (!isReached) return;
        // The person types the same new passcode again.
        let { result } = await scenario.act({ ...step, choice: 1 });
        if (step.action === 'reportLostDevice' && result?.kind === 'state-changed')
          ({ result } = await scenario.act({ ...step, action: 'finishRotation', choice: 1 }));
        const { screen, canBackUp, alerts } = scenario.world.phones[0].account.state;
        // If only the last note was not saved, the state shows that all is done.
        if (result?.kind !== 'done') expect({ screen, canBackUp }).toEqual({ screen: 'on', canBackUp: true });
        if (screen === 'on') expect(alerts.filter(({ isUrgent }) => isUrgent)).toEqual([]);
        await scenario.leadToOn(0, true);
      });
  },
);
