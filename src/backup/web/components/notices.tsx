/**
 * Shows what needs the user's attention: the account's alerts, the most urgent first, and then this page's
 * own notices.
 */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { AccountAlert } from '#client';
import type { Tone } from '#platform/web-ui';
import { mayAskForPasscode } from '../../device/account/reminder.ts';
import { now } from '../clock.ts';
import { unsavedContact } from '../notes.ts';
import { errorOfProblem, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { isUnlocked, isUsedUp } from '../use-account.ts';
import { type Place, useApp } from './context.ts';
import { Go } from './go.tsx';
import { isOwnReset, ResetLink, WithdrawReset } from './own-reset.tsx';
import { Button, Notice } from './page.tsx';
import { Failure, useTask } from './task.tsx';

const strings = texts.overview;

type Link = readonly [label: string, to: Place];

const CANCEL: Link = [texts.change.object.action, 'change/object'];
const NEW_CODE: Link = [strings.makeCode, 'change/code'];

/** By kind, because an alert's first action is nearly always `unlock` here, with which each of these pages begins. */
const LINKS: Readonly<Partial<Record<AccountAlert['kind'], readonly Link[]>>> = {
  'pending-change': [CANCEL],
  'unfinished-rotation': [[texts.lost.finish, 'lost-device']],
  'reset-cancelled': [[texts.anew.title, 'anew']],
  'key-replaced': [[strings.unlock, 'back-up']],
  'no-recovery-method': [[strings.choose, 'change/passcode'], NEW_CODE],
  'interrupted-change': [[texts.account.title, 'account']],
  'fleet-retiring': [[texts.change.move.action, 'change/move']],
};

function linksOf(alert: AccountAlert): readonly Link[] {
  if (alert.kind === 'passcode-reminder')
    return [
      mayAskForPasscode(alert) ? [texts.reminder.check, 'reminder'] : [strings.choose, 'change/passcode'],
    ];
  const mayRotate = alert.actions.includes('reportLostDevice') || alert.kind === 'key-given-out';
  if (alert.kind !== 'pending-change' || !alert.isOwn)
    return LINKS[alert.kind] ?? (mayRotate ? [[texts.lost.title, 'lost-device']] : []);
  const isAnswered = alert.change === 'recovery' && alert.effectiveAtMs <= now();
  return isAnswered ? [[texts.next, 'ask-contacts'], CANCEL] : [CANCEL];
}

export function Alerts({ alerts }: { readonly alerts: readonly AccountAlert[] }) {
  const { account } = useApp();
  const task = useTask();
  const dismiss = (id: string) =>
    task.run(() => account.dismiss(id).then((result) => void requireDone(result)));
  // The nodes still list the requests that the person has withdrawn. Only the latest one counts.
  const latestReset = alerts.findLast(isOwnReset);
  const shown = alerts.filter((alert) => !isOwnReset(alert) || alert === latestReset);
  return (
    <>
      {shown.map((alert) =>
        alert === latestReset ? (
          <OwnReset key={alert.id} alert={alert} />
        ) : (
          <Advice key={alert.id} tone={toneOf(alert)} text={alert.message} links={linksOf(alert)}>
            {alert.actions.includes('dismiss') && (
              <Button onClick={() => dismiss(alert.id)}>
                {hasConflicts(alert) ? strings.acceptConflicts : strings.dismiss}
              </Button>
            )}
          </Advice>
        ),
      )}
      <Failure error={task.error} />
    </>
  );
}

const toneOf = ({ isUrgent }: AccountAlert): Tone => (isUrgent ? 'bad' : 'info');

function OwnReset({ alert }: { readonly alert: AccountAlert }) {
  const { reading, state } = useApp();
  const canCancel = state.actions.includes('cancelPendingChanges');
  if (reading?.resetAtMs === undefined) {
    if (canCancel) return <Advice tone="info" text={alert.message} links={[CANCEL]} />;
    return <Advice tone="info" text={texts.anew.withdrawn} />;
  }
  return (
    <Advice tone={toneOf(alert)} text={alert.message}>
      <ResetLink />
      {alert.actions.includes('finishReset') && <Go to="anew">{texts.next}</Go>}
      {!canCancel && <Go to="change/object">{texts.anew.unlock}</Go>}
      <WithdrawReset />
    </Advice>
  );
}

export const hasConflicts = (alert: AccountAlert): boolean =>
  alert.kind === 'fleet-restored' && alert.conflicts.length > 0;

/** Says why the state may be outdated. */
export function Problem() {
  const { problem } = useApp().state;
  return <Failure error={problem && errorOfProblem(problem)} />;
}

/** The alerts for which the page Home has texts of its own. */
const SHOWN_OTHERWISE: readonly AccountAlert['kind'][] = ['passcode-locked', 'no-second-method'];

export function Notices() {
  const app = useApp();
  const { state, reading, overview } = app;
  const { alerts, methods, guessesLeft, actions } = state;
  const canOpen = methods.length > 0 || isUnlocked(state);
  return (
    <>
      <Problem />
      <Alerts
        alerts={alerts.filter((alert) => !SHOWN_OTHERWISE.includes(alert.kind) && !hasConflicts(alert))}
      />
      <UnsavedInvitation />
      {reading?.passcode?.state === 'last-guess' && (
        <Advice tone="warn" text={strings.unsettled(overview?.guesses?.lockAwaits?.missing)} />
      )}
      {isUsedUp(app) && <Advice tone="bad" text={strings.whoGuessed} />}
      {isUsedUp(app) && canOpen && <Go to="change/passcode">{strings.choose}</Go>}
      {!canOpen && actions.includes('requestReset') && <Go to="anew">{texts.anew.title}</Go>}
      {guessesLeft !== undefined && overview?.guesses?.guessesSkipped && (
        <Advice tone="info" text={strings.fewer(guessesLeft)} />
      )}
      <NoCode />
    </>
  );
}

export function NoCode() {
  const app = useApp();
  const { methods } = app.state;
  const lacksCode = methods.length > 0 && !methods.some(({ kind }) => kind === 'recovery-code');
  const hasWorse =
    isUsedUp(app) || app.reading?.resetAtMs !== undefined || app.reading?.unmoved !== 'nothing';
  return lacksCode && !hasWorse ? <Advice tone="warn" text={strings.noCode} links={[NEW_CODE]} /> : null;
}

/** Warns of a contact's code that was shown and never stored, however the person left its screen. */
export function UnsavedInvitation() {
  const { session } = useApp();
  const [name, setName] = useState(() => unsavedContact.read(session));
  const dismiss = () => {
    unsavedContact.clear(session);
    setName(undefined);
  };
  return name === undefined ? null : (
    <Advice tone="warn" text={texts.contacts.unsaved(name)}>
      <Button onClick={dismiss}>{texts.contacts.understood}</Button>
    </Advice>
  );
}

interface AdviceProps {
  readonly tone: Tone;
  readonly text: string;
  readonly links?: readonly Link[];
  readonly children?: ComponentChildren;
}

function Advice({ tone, text, links = [], children }: AdviceProps) {
  return (
    <Notice tone={tone}>
      <p>{text}</p>
      {children}
      {links.map(([label, to]) => (
        <Go key={to} to={to}>
          {label}
        </Go>
      ))}
    </Notice>
  );
}
