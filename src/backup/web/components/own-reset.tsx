/** What a person can do with the reset that they have requested in this browser. */
import type { AccountAlert } from '#client';
import { resetHandle } from '../notes.ts';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { Button, CopyButton } from './page.tsx';
import { Failure, useTask } from './task.tsx';

const strings = texts.anew;

export const isOwnReset = (alert: AccountAlert): boolean =>
  alert.kind === 'pending-change' &&
  alert.isOwn &&
  alert.change !== 'recovery' &&
  (alert.change !== 'unknown' || alert.methods.includes('passcode'));

/**
 * The link that finishes a reset in any browser. Safari clears a site's storage after a week, which is the usual wait.
 * The handle is in the fragment, which browsers send to no server.
 */
export function ResetLink() {
  const handle = resetHandle.read(useApp().session);
  if (!handle) return null;
  const link = `${location.origin}${location.pathname}#anew/${handle}`;
  return (
    <>
      <p>
        <a href={link}>{strings.link}</a> {strings.keepLink}
      </p>
      <CopyButton text={link} label={strings.copyLink} />
    </>
  );
}

export function WithdrawReset() {
  const { account, session, go } = useApp();
  const task = useTask();
  const withdraw = async () => {
    // With the owner key, the nodes drop the request too.
    const canCancel = account.state.actions.includes('cancelPendingChanges');
    requireDone(await (canCancel ? account.cancelPendingChanges() : account.withdrawReset()));
    resetHandle.clear(session);
    go('overview');
  };
  return (
    <>
      <Failure error={task.error} />
      <Button disabled={task.busy} onClick={() => task.run(withdraw)}>
        {strings.withdraw}
      </Button>
    </>
  );
}
