/**
 * The first visit: a passcode, a recovery code, and perhaps a passkey. Each is active when its step ends. A
 * person who wants no passcode begins with one of the other two.
 */

import { useState } from 'preact/hooks';
import type { FirstMethod } from '#client';
import { type Place, useApp } from '../components/context.ts';
import { Actions, Button, Notice, Page } from '../components/page.tsx';
import { useWarningOnLeave } from '../components/task.tsx';
import { setupWithoutPasscode } from '../notes.ts';
import { rememberBackup } from '../remembered.ts';
import { currentKey, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { NewCode, WriteDownCode } from './recovery-code.tsx';

type Stage =
  | 'passcode'
  | 'no-passcode'
  | 'only-code'
  | 'only-passkey'
  | 'code'
  | 'passkey'
  | 'done'
  | 'superseded';

const strings = texts.protect.noPasscode;

export function Setup() {
  const { account, session, reload, go } = useApp();
  const [stage, setStage] = useState<Stage>('passcode');
  const hasPasskeys = 'PublicKeyCredential' in window;
  const step = (at: number) => texts.protect.step(at, hasPasskeys ? 3 : 2);
  const [isOnlyInTab, setOnlyInTab] = useState(false);
  useWarningOnLeave(isOnlyInTab);
  const turnOn = async (method: FirstMethod, next: Stage) => {
    // Between the two writes of such a setup, nothing but this tab opens the account.
    if (!('passcode' in method)) setupWithoutPasscode.save(session, true);
    setOnlyInTab(!('passcode' in method));
    const result = await account.turnOn(method);
    if (result.kind === 'done' || result.kind === 'state-changed') setOnlyInTab(false);
    // Another tab or device was faster.
    if (result.kind === 'state-changed') return setStage('superseded');
    requireDone(result);
    setupWithoutPasscode.clear(session);
    await rememberBackup(await account.vault(), await currentKey(account));
    setStage(next);
  };
  const to = (next: Stage) => () => setStage(next);
  const leave = (place: Place) => () => {
    go(place);
    return reload();
  };
  switch (stage) {
    case 'passcode':
      return (
        <ChoosePasscode step={step(1)} onChosen={(passcode) => turnOn({ passcode }, 'code')}>
          <Button kind="quiet" onClick={to('no-passcode')}>
            {strings.title}
          </Button>
        </ChoosePasscode>
      );
    case 'no-passcode':
      return (
        <Page title={strings.title} lead={strings.lead} icon="key">
          <Notice tone="warn">{strings.keepOpen}</Notice>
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
        />
      );
    case 'only-passkey':
      return (
        <AddPasskey onAdd={(passkeyName) => turnOn({ passkeyName }, 'done')} onSkip={to('no-passcode')} />
      );
    case 'code':
      return <NewCode step={step(2)} maySkip onDone={to(hasPasskeys ? 'passkey' : 'done')} />;
    case 'passkey': {
      const add = (passkeyName: string) =>
        account.addMethod({ passkeyName }).then(requireDone).then(to('done'));
      return <AddPasskey step={step(3)} onAdd={add} onSkip={to('done')} />;
    }
    case 'superseded':
      return (
        <Page title={texts.failed.superseded} icon="alert" tone="warn">
          <Button kind="primary" onClick={leave('overview')}>
            {texts.next}
          </Button>
        </Page>
      );
    case 'done':
      return (
        <Page title={texts.protect.done.title} icon="check" tone="good">
          <Actions>
            <Button kind="primary" onClick={leave('back-up')}>
              {texts.protect.done.backUp}
            </Button>
            <Button onClick={leave('overview')}>{texts.home}</Button>
          </Actions>
        </Page>
      );
  }
}
