/** What needs the person's attention, the most urgent first, each with what to do about it. */

import type { ComponentChildren } from 'preact';
import type { StartOverWithHandle } from '#client';
import type { Tone } from '#platform/web-ui';
import { splitAnnounced } from '../../device/contacts/request.ts';
import { now } from '../clock.ts';
import { ownRequest, unfinishedRotation } from '../notes.ts';
import { isCodeUnchecked, setCodeUnchecked } from '../remembered.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { Button, Notice } from './page.tsx';
import { PendingRequests } from './pending-requests.tsx';
import { ResetLink } from './reset-link.tsx';
import { UnsavedInvitation } from './unsaved-invitation.tsx';

export function Notices() {
  const { account, session, go, reload } = useApp();
  const { status, relyingParty, retiring, unmoved, waitSeconds, startOver } = account;
  const { guessesLeft, guessesUsed, recoveryCode } = status;
  const strings = texts.overview;
  const link = (action: string, to: Parameters<typeof go>[0]) => (
    <Button onClick={() => go(to)}>{action}</Button>
  );
  const haveIt = () => {
    setCodeUnchecked(account, false);
    return reload();
  };
  if (waitSeconds !== undefined) return advice('info', strings.begun(waitSeconds));
  const isUsedUp = guessesLeft === 0;
  const canOpen = !isUsedUp || recoveryCode || relyingParty !== undefined;
  const { others: waiting, secondsLeft } = splitAnnounced(status.waiting, ownRequest.read(session), now());
  // Starting over has announced one deletion for each method that the account has.
  const deletions = waiting.filter(({ kind }) => kind === 'deletion' || kind === 'unknown');
  const isOwn = (change: (typeof waiting)[number]): boolean =>
    startOver !== undefined &&
    (recoveryCode || change.method.kind !== 'recovery-code') &&
    deletions.find(({ method }) => method === change.method) === change;
  const startOverNotice = ({ untilMs, handle }: StartOverWithHandle) => {
    const stop = link(texts.change.object.action, 'change/object');
    return untilMs > now()
      ? advice('info', texts.anew.requested(untilMs), <ResetLink handle={handle} />, stop)
      : advice('warn', texts.anew.due, link(texts.next, 'anew'), stop);
  };
  const others = waiting.filter((change) => !isOwn(change));
  const makeCode = !retiring && link(strings.makeCode, 'change/code');
  return (
    <>
      {startOver && startOverNotice(startOver)}
      {unfinishedRotation.read(session) &&
        advice('bad', texts.lost.unfinished, link(texts.lost.finish, 'lost-device'))}
      <PendingRequests changes={others} />
      {secondsLeft !== undefined &&
        advice(
          'info',
          texts.contacts.asked(secondsLeft),
          secondsLeft === 0 && link(texts.next, 'ask-contacts'),
        )}
      <UnsavedInvitation />
      {isUsedUp && !status.locked && advice('warn', strings.unsettled(status.lockAwaits?.missing))}
      {isUsedUp && canOpen && !retiring && link(strings.choose, 'change/passcode')}
      {!canOpen && status.contacts && link(texts.contacts.ask, 'ask-contacts')}
      {!canOpen && !startOver && (status.locked || status.lockAwaits) && link(texts.anew.title, 'anew')}
      {!isUsedUp && guessesUsed > 0 && advice('warn', strings.guessesUsed(guessesUsed, guessesLeft))}
      {!isUsedUp && status.guessesSkipped && advice('info', strings.fewer(guessesLeft))}
      {unmoved.length > 0 &&
        advice(
          'warn',
          retiring ? strings.retiring : strings.halfMoved,
          link(texts.change.move.action, 'change/move'),
        )}
      {!recoveryCode && !isUsedUp && !retiring && advice('warn', strings.noCode, makeCode)}
      {recoveryCode &&
        isCodeUnchecked(account) &&
        advice('warn', strings.unchecked, <Button onClick={haveIt}>{strings.haveIt}</Button>, makeCode)}
    </>
  );
}

function advice(tone: Tone, strings: string, ...actions: readonly ComponentChildren[]) {
  return (
    <Notice tone={tone}>
      <p>{strings}</p>
      {actions}
    </Notice>
  );
}
