/**
 * For a person who can open nothing any more: a new key under a new passcode. Nobody can tell this person
 * from a thief with the same sign-in, so it waits, and whoever can open the account may cancel it. Afterwards the
 * person confirms again.
 */
import { useState } from 'preact/hooks';
import { useApp } from '../components/context.ts';
import { Go, Success } from '../components/go.tsx';
import { isOwnReset, WithdrawReset } from '../components/own-reset.tsx';
import { Button, Notice, Page } from '../components/page.tsx';
import { TaskActions, useTask } from '../components/task.tsx';
import { resetHandle } from '../notes.ts';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { usableMethods } from '../use-account.ts';
import { ChooseMethods, type Methods } from './choose-methods.tsx';

const strings = texts.anew;

export function StartOver() {
  const app = useApp();
  const { account, session, state, reading, go } = app;
  const [stage, setStage] = useState<'request' | 'methods' | 'done'>('request');
  const task = useTask();
  // Take over the reset only on a click. (Attack: a thief sends the owner the link, so that his reset looks
  // like theirs.)
  const handle = /^#anew\/(.+)/.exec(location.hash)?.[1];
  const request = () =>
    task.run(async () => {
      resetHandle.save(session, requireDone(await account.requestReset({ handle })).handle ?? '');
      if (handle === undefined) go('overview');
    });
  const finish = async (methods: Methods) => {
    requireDone(await account.finishReset(methods, { accept: ['backups'] }));
    setStage('done');
  };
  if (stage === 'methods') return <ChooseMethods action={strings.deleteOld} onChosen={finish} />;
  if (stage === 'done') return <Success hasNewKey title={strings.done} lead={strings.doneLead} />;
  const isRequested = state.resetAtMs !== undefined;
  const own = state.alerts.findLast(isOwnReset);
  const other = usableMethods(app).find((kind) => kind !== 'passcode');
  const before = handle ? strings.linkLead : strings.lead(reading?.waitingTimeMs);
  return (
    <Page title={strings.title} lead={isRequested ? own?.message : before} icon="alert" tone="warn">
      <Notice tone="bad">{strings.lost}</Notice>
      {other && (
        <Notice tone="info">
          <p>{strings.needless(texts.method({ kind: other }))}</p>
          <Go to="change/passcode/forgotten">{texts.overview.choose}</Go>
        </Notice>
      )}
      <TaskActions task={task}>
        {state.screen === 'reset-ready' && (
          <Button kind="danger" onClick={() => setStage('methods')}>
            {strings.finish}
          </Button>
        )}
        {!isRequested && (
          <Button kind="danger" onClick={request}>
            {handle ? strings.takeOver : strings.request}
          </Button>
        )}
        {isRequested && <WithdrawReset />}
        <Go to="overview">{texts.home}</Go>
      </TaskActions>
    </Page>
  );
}
