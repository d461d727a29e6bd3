/**
 * For a person who can open nothing any more: a new key under a new passcode. Nobody can tell this person
 * from a thief with the same sign-in, so it waits, and whoever can open the account may cancel it. Afterwards the
 * person confirms again.
 */
import { useState } from 'preact/hooks';
import { useApp } from '../components/context.ts';
import { Actions, Busy, Button, Notice, Page } from '../components/page.tsx';
import { resetHandleIn } from '../components/reset-link.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { rememberBackup } from '../remembered.ts';
import { currentKey, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';

const strings = texts.anew;

export function StartOver() {
  const { account, state, details, go } = useApp();
  const [chooses, setChooses] = useState(false);
  const task = useTask();
  // Take over the reset only on a click. (Attack: a thief sends the owner the link, so that his reset looks
  // like theirs.)
  const handle = resetHandleIn(location.hash);
  const request = () =>
    task.run(async () => {
      requireDone(await account.requestReset({ handle }));
      if (handle === undefined) go('overview');
    });
  const finish = async (passcode: string) => {
    requireDone(await account.finishReset({ passcode }, { accept: ['backups'] }));
    await rememberBackup(await account.vault(), await currentKey(account));
    go('overview');
  };
  if (chooses) return <ChoosePasscode onChosen={finish} />;
  const isRequested = state.resetAtMs !== undefined;
  const own = state.alerts.find(
    (alert) => alert.kind === 'pending-change' && alert.isOwn && alert.change !== 'recovery',
  );
  const before = handle
    ? strings.linkLead
    : strings.lead(details.registration?.core.policy.coolingOffSeconds);
  return (
    <Page title={strings.title} lead={isRequested ? own?.message : before} icon="alert" tone="warn">
      <Notice tone="bad">{strings.lost}</Notice>
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.protect.working} />
      ) : (
        <Actions>
          {state.screen === 'reset-ready' && (
            <Button kind="danger" onClick={() => setChooses(true)}>
              {strings.finish}
            </Button>
          )}
          {!isRequested && (
            <Button kind="danger" onClick={request}>
              {handle ? strings.takeOver : strings.request}
            </Button>
          )}
          <Button onClick={() => go('overview')}>{texts.home}</Button>
        </Actions>
      )}
    </Page>
  );
}
