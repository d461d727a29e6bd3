/**
 * Shows what needs the user's attention: the account's alerts, the most urgent first, and then this page's
 * own notices.
 */

import type { ComponentChildren } from 'preact';
import type { AccountAlert } from '#client';
import type { Tone } from '#platform/web-ui';
import { now } from '../clock.ts';
import { isUsedUp } from '../details.ts';
import { unfinishedRotation } from '../notes.ts';
import { isCodeUnchecked, setCodeUnchecked } from '../remembered.ts';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { type Place, useApp } from './context.ts';
import { Button, Notice } from './page.tsx';
import { ResetLink } from './reset-link.tsx';
import { Failure, useTask } from './task.tsx';
import { UnsavedInvitation } from './unsaved-invitation.tsx';

const strings = texts.overview;

type Link = readonly [label: string, to: Place];

const CANCEL: Link = [texts.change.object.action, 'change/object'];
const FINISH_ROTATION: Link = [texts.lost.finish, 'lost-device'];
const NEW_PASSCODE: Link = [strings.choose, 'change/passcode'];
const NEW_CODE: Link = [strings.makeCode, 'change/code'];

/** By kind, because an alert's first action is nearly always `unlock` here, with which each of these pages begins. */
const LINKS: Readonly<Partial<Record<AccountAlert['kind'], readonly Link[]>>> = {
  'pending-change': [CANCEL],
  'unfinished-rotation': [FINISH_ROTATION],
  'key-given-out': [[texts.lost.title, 'lost-device']],
  'passcode-locked': [NEW_PASSCODE],
  'no-recovery-method': [NEW_PASSCODE, NEW_CODE],
  'fleet-retiring': [[texts.change.move.action, 'change/move']],
};

function linksOf(alert: AccountAlert): readonly Link[] {
  if (alert.kind !== 'pending-change' || !alert.isOwn) return LINKS[alert.kind] ?? [];
  if (alert.actions.includes('finishReset')) return [[texts.next, 'anew'], CANCEL];
  const isAnswered = alert.change === 'recovery' && alert.effectiveAtMs <= now();
  return isAnswered ? [[texts.next, 'ask-contacts'], CANCEL] : [CANCEL];
}

export function Alerts({ alerts }: { readonly alerts: readonly AccountAlert[] }) {
  const { account, details, reload } = useApp();
  const task = useTask();
  const dismiss = (id: string) => task.run(() => account.dismiss(id).then(requireDone).then(reload));
  return (
    <>
      {alerts.map((alert) => (
        <Advice
          key={alert.id}
          tone={alert.isUrgent ? 'bad' : 'info'}
          text={alert.message}
          links={linksOf(alert)}
        >
          {alert.kind === 'pending-change' &&
            alert.isOwn &&
            alert.change !== 'recovery' &&
            details.resetHandle && <ResetLink handle={details.resetHandle} />}
          {alert.actions.includes('dismiss') && (
            <Button onClick={() => dismiss(alert.id)}>
              {hasConflicts(alert) ? strings.acceptConflicts : strings.dismiss}
            </Button>
          )}
        </Advice>
      ))}
      <Failure error={task.error} />
    </>
  );
}

export const hasConflicts = (alert: AccountAlert): boolean =>
  alert.kind === 'fleet-restored' && alert.conflicts.length > 0;

export function Notices() {
  const { session, state, details, go, reload } = useApp();
  const { status } = details;
  const { alerts, methods, guessesLeft } = state;
  const has = (kind: AccountAlert['kind']): boolean => alerts.some((alert) => alert.kind === kind);
  const button = ([label, to]: Link) => <Button onClick={() => go(to)}>{label}</Button>;
  const haveIt = () => {
    setCodeUnchecked(details, false);
    return reload();
  };
  return (
    <>
      <Alerts alerts={alerts.filter((alert) => alert.isUrgent && !hasConflicts(alert))} />
      {/* The fleets do not show a rotation that has not reached them, or that lacks one that does not answer. */}
      {unfinishedRotation.read(session) && !has('unfinished-rotation') && (
        <Advice tone="bad" text={texts.lost.unfinished} links={[FINISH_ROTATION]} />
      )}
      <Alerts alerts={alerts.filter(({ isUrgent, kind }) => !isUrgent && kind !== 'no-second-method')} />
      <UnsavedInvitation />
      {isUsedUp(details) && !status.locked && (
        <Advice tone="warn" text={strings.unsettled(status.lockAwaits?.missing)} />
      )}
      {isUsedUp(details) && methods.length > 0 && button(NEW_PASSCODE)}
      {state.screen === 'locked' && methods.length === 0 && button([texts.anew.title, 'anew'])}
      {guessesLeft !== undefined && status.guessesSkipped && (
        <Advice tone="info" text={strings.fewer(guessesLeft)} />
      )}
      {!status.recoveryCode && methods.length > 0 && !isUsedUp(details) && !has('fleet-retiring') && (
        <Advice tone="warn" text={strings.noCode} links={[NEW_CODE]} />
      )}
      {status.recoveryCode && isCodeUnchecked(details) && (
        <Advice tone="warn" text={strings.unchecked} links={[NEW_CODE]}>
          <Button onClick={haveIt}>{strings.haveIt}</Button>
        </Advice>
      )}
    </>
  );
}

interface AdviceProps {
  readonly tone: Tone;
  readonly text: string;
  readonly links?: readonly Link[];
  readonly children?: ComponentChildren;
}

function Advice({ tone, text, links = [], children }: AdviceProps) {
  const { go } = useApp();
  return (
    <Notice tone={tone}>
      <p>{text}</p>
      {children}
      {links.map(([label, to]) => (
        <Button key={to} onClick={() => go(to)}>
          {label}
        </Button>
      ))}
    </Notice>
  );
}
