/**
 * For a person who can open nothing any more: a new key under a new passcode. Nobody can tell this person
 * from a thief with the same sign-in, so it is announced and waits, and whoever can open the account may
 * object. Afterwards the person confirms again.
 */
import { useEffect, useState } from 'preact/hooks';
import { generateBackupKey } from '../../format/key.ts';
import { finishStartOver } from '../account-actions.ts';
import { now } from '../clock.ts';
import { useApp } from '../components/context.ts';
import { Actions, Busy, Button, Notice, Page } from '../components/page.tsx';
import { resetHandleIn } from '../components/reset-link.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';

export function StartOver() {
  const { account, session, reload, go } = useApp();
  const [chooses, setChooses] = useState(false);
  const task = useTask();
  const strings = texts.anew;
  const [key] = useState(generateBackupKey);
  const handle = resetHandleIn(location.hash);
  const [pending, setPending] = useState(handle === undefined ? account.startOver : undefined);
  const openLink = async () => {
    const found = await account.vault.pendingStartOver({ handle });
    if (found === undefined) throw new UserError(strings.linkEnded);
    setPending(found);
  };
  useEffect(() => void (handle === undefined || task.run(openLink)), [handle]);
  const isDue = pending !== undefined && pending.untilMs <= now();
  const leaveAfter = async (work: Promise<unknown>) => {
    await work;
    await reload();
    go('overview');
  };
  const announce = () => task.run(() => leaveAfter(account.vault.startOver()));
  if (chooses)
    return (
      <ChoosePasscode onChosen={(passcode) => leaveAfter(finishStartOver(session, key, passcode, handle))} />
    );
  return (
    <Page
      title={strings.title}
      lead={isDue ? strings.due : pending ? strings.requested(pending.untilMs) : strings.lead}
      icon="alert"
      tone="warn"
    >
      <Notice tone="bad">{strings.lost}</Notice>
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.protect.working} />
      ) : (
        <Actions>
          {(isDue || pending === undefined) && (
            <Button kind="danger" onClick={isDue ? () => setChooses(true) : announce}>
              {isDue ? strings.empty : strings.announce}
            </Button>
          )}
          <Button onClick={() => go('overview')}>{texts.cancel}</Button>
        </Actions>
      )}
    </Page>
  );
}
