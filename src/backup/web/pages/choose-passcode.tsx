/** Choosing a passcode: how strong it is while it is typed, and the same again against mistakes. */

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { choosePasscode, guessesNeeded } from '#client/internal';
import { HoldfastError, withoutInvisible } from '#protocol/base';
import { useApp } from '../components/context.ts';
import { SecretField, useKeypad } from '../components/field.tsx';
import { Button, Form, Page } from '../components/page.tsx';
import { TaskActions, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';

/** The meter is full at 10 to this power of guesses. */
const FULL = 10;

interface Strength {
  readonly problem?: string;
  readonly guesses: number;
}

interface ChoosePasscodeProps {
  readonly step?: string | undefined;
  readonly lead?: string | undefined;
  /** The button's text, if it replaces or deletes anything. */
  readonly action?: string | undefined;
  /** Why the vault has refused the last passcode. */
  readonly refusal?: Error | undefined;
  /** If it fails, the passcode stays typed, so that the person can try again. */
  readonly onChosen: (passcode: string) => Promise<void>;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

export function ChoosePasscode({ step, lead, action, refusal, onChosen, children }: ChoosePasscodeProps) {
  const { name } = useApp().session;
  const [typed, setTyped] = useState('');
  const [again, setAgain] = useState('');
  const [asked, setAsked] = useState(false);
  const strength = useStrength(typed, name);
  const { isNumeric, toggle } = useKeypad();
  const task = useTask();
  const strings = texts.protect.passcode;
  const submit = () =>
    task.run(async () => {
      setAsked(true);
      // The meter may lag behind the last key.
      if (typed === again && (await estimateStrength(typed, name)).problem === undefined)
        await onChosen(typed);
    });
  const rating =
    strength?.problem === undefined && strength ? strings.rating(strength.guesses) : strings.hint;
  return (
    <Page title={strings.title} lead={lead ?? strings.lead} icon="keypad" step={step}>
      <Form onSubmit={submit}>
        <div class="stack tight">
          <SecretField
            label={strings.label}
            hint={rating}
            error={asked || again !== '' ? strength?.problem : undefined}
            value={typed}
            onType={setTyped}
            isNumeric={isNumeric}
            disabled={task.busy}
          >
            {toggle}
          </SecretField>
          <progress
            class="meter"
            aria-label={strings.strength}
            data-tone={strength?.problem === undefined ? 'good' : 'warn'}
            max={FULL}
            value={Math.min(FULL, Math.log10(strength?.guesses ?? 1))}
          />
        </div>
        <SecretField
          label={strings.repeat}
          error={asked && typed !== again ? strings.differs : undefined}
          value={again}
          onType={setAgain}
          isNumeric={isNumeric}
          disabled={task.busy}
        />
        <TaskActions task={task.busy ? task : { ...task, error: task.error ?? refusal }}>
          <Button kind="primary">{action ?? texts.next}</Button>
          {children}
        </TaskActions>
      </Form>
    </Page>
  );
}

/** Rates a passcode as the vault would. Returns undefined until the rating is known. */
function useStrength(typed: string, name: string): Strength | undefined {
  const [strength, setStrength] = useState<Strength>();
  useEffect(() => {
    let current = true;
    void estimateStrength(typed, name).then((found) => current && setStrength(found));
    return () => {
      current = false;
    };
  }, [typed, name]);
  return strength;
}

async function estimateStrength(typed: string, name: string): Promise<Strength> {
  const guesses = await guessesNeeded(typed, [name]);
  try {
    await choosePasscode(withoutInvisible(typed), [name]);
    return { guesses };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { guesses, problem: texts.failed.problem(error) };
  }
}
