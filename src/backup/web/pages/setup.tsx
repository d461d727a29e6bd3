/** The first visit: a passcode, a recovery code, and perhaps a passkey. Each is in force when its step ends. */

import { useState } from 'preact/hooks';
import { HoldfastError } from '#protocol/base';
import { generateBackupKey } from '../../format/key.ts';
import { setPasscode } from '../account.ts';
import { type Place, useApp } from '../components/context.ts';
import { Actions, Button, Page } from '../components/page.tsx';
import { rememberBackup } from '../remembered.ts';
import { texts } from '../texts.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { NewCode } from './recovery-code.tsx';

export function Setup() {
  const { account, session, reload, go } = useApp();
  const [stage, setStage] = useState<'passcode' | 'code' | 'passkey' | 'done' | 'superseded'>('passcode');
  const [key] = useState(generateBackupKey);
  const hasPasskeys = 'PublicKeyCredential' in window;
  const step = (at: number) => texts.protect.step(at, hasPasskeys ? 3 : 2);
  const deposit = async (passcode: string) => {
    try {
      await setPasscode(account.vault, key, passcode, session.name);
    } catch (error) {
      // Another tab or device was faster.
      if (error instanceof HoldfastError && error.code === 'not-allowed') return setStage('superseded');
      throw error;
    }
    await rememberBackup(account.vault, key);
    setStage('code');
  };
  const done = () => setStage('done');
  const leave = (to: Place) => () => {
    go(to);
    return reload();
  };
  switch (stage) {
    case 'passcode':
      return <ChoosePasscode step={step(1)} onChosen={deposit} />;
    case 'code':
      return (
        <NewCode
          backupKey={key}
          step={step(2)}
          maySkip
          onDone={() => setStage(hasPasskeys ? 'passkey' : 'done')}
        />
      );
    case 'passkey':
      return <AddPasskey backupKey={key} step={step(3)} onDone={done} onSkip={done} />;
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
