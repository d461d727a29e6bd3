/**
 * The first visit: a passcode together with a recovery code, and then perhaps a passkey. A person who wants no
 * passcode has only one of the other two.
 */

import { useRef, useState } from 'preact/hooks';
import type { FirstMethod } from '#client';
import { useApp } from '../components/context.ts';
import { Go, Success } from '../components/go.tsx';
import { Actions, Button, Page } from '../components/page.tsx';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChooseMethods } from './choose-methods.tsx';
import { WriteDownCode } from './recovery-code.tsx';

type Stage = 'passcode' | 'no-passcode' | 'only-code' | 'only-passkey' | 'passkey' | 'done' | 'superseded';

const strings = texts.protect.noPasscode;

export function Setup() {
  const { account, state } = useApp();
  const [stage, setStage] = useState<Stage>('passcode');
  const hasTried = useRef(false);
  const hasPasskeys = 'PublicKeyCredential' in window;
  const step = (at: number) => texts.protect.step(at, hasPasskeys ? 3 : 2);
  const turnOn = async (method: FirstMethod, next: Stage) => {
    hasTried.current = true;
    const result = await account.turnOn(method);
    // Another tab or device was faster.
    if (result.kind === 'state-changed') return setStage('superseded');
    requireDone(result);
    setStage(next);
  };
  const to = (next: Stage) => () => setStage(next);
  // After a try of its own, the account may have this page's key. Then only `turnOn` can tell.
  const isOnElsewhere = !hasTried.current && !['off', 'loading', 'unavailable'].includes(state.screen);
  switch (isOnElsewhere ? 'superseded' : stage) {
    case 'passcode':
      return (
        <ChooseMethods step={step} onChosen={(methods) => turnOn(methods, hasPasskeys ? 'passkey' : 'done')}>
          <Button kind="quiet" onClick={to('no-passcode')}>
            {strings.title}
          </Button>
          <Go kind="quiet" to="restore">
            {texts.restore.withKey}
          </Go>
        </ChooseMethods>
      );
    case 'no-passcode':
      return (
        <Page title={strings.title} lead={strings.lead} icon="key">
          <Actions>
            {hasPasskeys && <Button onClick={to('only-passkey')}>{strings.passkey}</Button>}
            <Button onClick={to('only-code')}>{strings.code}</Button>
            <Button kind="quiet" onClick={to('passcode')}>
              {texts.protect.passcode.title}
            </Button>
          </Actions>
        </Page>
      );
    case 'only-code':
      return (
        <WriteDownCode
          lead={strings.codeLead}
          onChecked={(recoveryCode) => turnOn({ recoveryCode }, 'done')}
          onBack={to('no-passcode')}
        />
      );
    case 'only-passkey':
      return (
        <AddPasskey onAdd={(passkeyName) => turnOn({ passkeyName }, 'done')} onSkip={to('no-passcode')} />
      );
    case 'passkey': {
      const add = (passkeyName: string) =>
        account.addMethod({ passkeyName }).then(requireDone).then(to('done'));
      return <AddPasskey step={step(3)} onAdd={add} onSkip={to('done')} />;
    }
    case 'superseded':
      return (
        <Page title={texts.failed.superseded} lead={texts.failed.supersededLead} icon="alert" tone="warn">
          <Go kind="primary" to="overview">
            {texts.next}
          </Go>
        </Page>
      );
    case 'done':
      return <Success hasNewKey title={texts.protect.done.title} />;
  }
}
