/** Asks for the passcode and the recovery code of a new key, so that one action stores both. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { WrongInput } from '../components/task.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { WriteDownCode } from './recovery-code.tsx';

/** The code is missing if the person has skipped it. */
export type Methods =
  { readonly passcode: string } | { readonly passcode: string; readonly recoveryCode: string };

interface ChooseMethodsProps {
  /** Names the first and the second step. */
  readonly step?: (at: number) => string;
  readonly lead?: string;
  /** The text of the button that calls `onChosen`, if that replaces or deletes anything. */
  readonly action?: string;
  /** Throws to refuse a passcode before the person writes a code down. */
  readonly check?: (passcode: string) => Promise<void>;
  /** If it throws `WrongInput`, the person chooses another passcode, and keeps the code. */
  readonly onChosen: (methods: Methods) => Promise<void>;
  /** Further buttons below the passcode. */
  readonly children?: ComponentChildren;
}

export function ChooseMethods({ step, lead, action, check, onChosen, children }: ChooseMethodsProps) {
  const [passcode, setPasscode] = useState<string>();
  const [refused, setRefused] = useState<{ readonly methods: Methods; readonly error: WrongInput }>();
  const choose = (methods: Methods) =>
    onChosen(methods).catch((error: unknown) => {
      if (!(error instanceof WrongInput)) throw error;
      setRefused({ methods, error });
    });
  if (passcode === undefined || refused !== undefined) {
    const next = async (typed: string) => {
      await check?.(typed);
      if (refused) await choose({ ...refused.methods, passcode: typed });
      else setPasscode(typed);
    };
    return (
      <ChoosePasscode
        step={step?.(1)}
        lead={lead}
        action={refused && action}
        refusal={refused?.error}
        onChosen={next}
      >
        {children}
      </ChoosePasscode>
    );
  }
  return (
    <WriteDownCode
      step={step?.(2)}
      action={action}
      onChecked={(recoveryCode) => choose({ passcode, recoveryCode })}
      onSkip={() => choose({ passcode })}
    />
  );
}
