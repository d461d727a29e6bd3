/**
 * For a person who can open nothing any more: a new key under a new passcode. Nobody can tell this person
 * from a thief with the same sign-in, so it is announced and waits, and whoever can open the account may
 * object.
 */
import { useState } from 'preact/hooks';
import { announceStartOver } from '../account-actions.ts';
import { useApp } from '../components/context.ts';
import { Actions, Busy, Button, Notice, Page } from '../components/page.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';

export function StartOver() {
  const { account, session, reload, go } = useApp();
  const [chooses, setChooses] = useState(false);
  const task = useTask();
  const strings = texts.anew;
  const announce = async (passcode?: string) => {
    await announceStartOver(session, account, passcode);
    await reload();
    go('overview');
  };
  if (chooses) return <ChoosePasscode onChosen={announce} />;
  return (
    <Page title={strings.title} lead={strings.lead} icon="alert" tone="warn">
      <Notice tone="bad">{strings.lost}</Notice>
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.protect.working} />
      ) : (
        <Actions>
          <Button kind="danger" onClick={() => (account.retiring ? task.run(announce) : setChooses(true))}>
            {account.retiring ? strings.empty : texts.overview.choose}
          </Button>
          <Button onClick={() => go('overview')}>{texts.cancel}</Button>
        </Actions>
      )}
    </Page>
  );
}
