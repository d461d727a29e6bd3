/** "I lost a device": replaces the backup key, or finishes a rotation that was interrupted. */

import { useState } from 'preact/hooks';
import { type ActionResult, isFromRotation, type RotationOptions } from '#client';
import { toHex } from '#protocol/base';
import {
  type KeySaving,
  type PendingKey,
  savedActiveKeys,
  savePendingKey,
} from '../../device/rotation/pending-keys.ts';
import { keyOfDigits, unrevokedKey } from '../../device/rotation/state.ts';
import type { BackupKey } from '../../format/key.ts';
import { useApp } from '../components/context.ts';
import { Actions, Button, Item, Notice, Page } from '../components/page.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { Unlock, type Unlocked } from '../components/unlock.tsx';
import { pendingKeysOf, unfinishedRotation } from '../notes.ts';
import { rememberBackup } from '../remembered.ts';
import { currentKey, type Done, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';
import { NewCode } from './recovery-code.tsx';
import { RotationConsent } from './rotation-consent.tsx';
import { SavedKey } from './saved-key.tsx';

const strings = texts.lost;

interface Call extends Pick<RotationOptions, 'accept' | 'oldPasscode'> {
  readonly action: 'reportLostDevice' | 'finishRotation';
  readonly passcode: string;
}

type Stage =
  | { readonly name: 'intro' | 'unlock' | 'code' }
  | { readonly name: 'passcode'; readonly oldPasscode: string | undefined }
  | { readonly name: 'saved'; readonly saved: readonly PendingKey[] }
  | {
      readonly name: 'consent';
      readonly call: Call;
      readonly question: Extract<ActionResult, { kind: 'confirm' }>;
    }
  | { readonly name: 'done'; readonly call: Call; readonly result: Done };

export function LostDevice() {
  const { account, details, session, reload, go, announce } = useApp();
  const [stage, setStage] = useState<Stage>({ name: 'intro' });

  const rotate = async (call: Call) => {
    const { action, passcode, ...options } = call;
    const wasUnfinished = unfinishedRotation.read(session);
    let saving: KeySaving | undefined;
    const saveKey = async (newKey: string, old: string) => {
      const keys = { old: keyOfDigits(old), newKey: keyOfDigits(newKey), passcode };
      saving = await savePendingKey(pendingKeysOf(session), await account.vault(), keys);
      unfinishedRotation.save(session, true);
    };
    const result = await account[action](passcode, { ...options, saveKey });
    if (result.kind === 'refused' || result.kind === 'confirm') {
      await saving?.refused();
      if (!wasUnfinished) unfinishedRotation.clear(session);
    }
    if (result.kind === 'confirm') return setStage({ name: 'consent', call, question: result });
    const done = requireDone(result);
    await saving?.finished();
    unfinishedRotation.clear(session);
    await rememberBackup(await account.vault(), await currentKey(account));
    await reload();
    setStage({ name: 'done', call, result: done });
  };
  const begin = (oldPasscode?: string) => setStage({ name: 'passcode', oldPasscode });
  /** The passcode of a rotation finishes it, if the key before may still have power. */
  const finishOrBegin = async ({ passcode }: Pick<Unlocked, 'passcode'>) => {
    if (passcode === undefined || !(await unrevokedKey(await account.vault(), await currentKey(account))))
      return begin(passcode);
    if (account.state.actions.includes('finishRotation'))
      return rotate({ action: 'finishRotation', passcode });
    announce(strings.unreached);
    begin(passcode);
  };
  const openedSaved = async (key: BackupKey, passcode: string) => {
    requireDone(await account.unlock({ key: toHex(key.reveal()) }));
    // Only the last answer of the rotation may have been lost, and its passcode locked since.
    if (account.state.guessesLeft === undefined && !account.state.actions.includes('finishRotation'))
      requireDone(await account.changePasscode(passcode));
    await finishOrBegin({ passcode });
  };
  const ready = async () => {
    await reload();
    const saved = await savedActiveKeys(pendingKeysOf(session), await account.vault());
    setStage(saved.length > 0 ? { name: 'saved', saved } : { name: 'unlock' });
  };

  switch (stage.name) {
    case 'intro':
      return <Intro onReady={ready} />;
    case 'saved':
      return (
        <SavedKey saved={stage.saved} onOpened={openedSaved} onSkip={() => setStage({ name: 'unlock' })} />
      );
    case 'unlock':
      return (
        <Page
          title={strings.unlock}
          lead={isFromRotation(details.registration) ? strings.newest : undefined}
          icon="lock"
        >
          <Unlock action={texts.next} onUnlocked={finishOrBegin} />
        </Page>
      );
    case 'passcode': {
      const { oldPasscode } = stage;
      const replace = (passcode: string) => rotate({ action: 'reportLostDevice', passcode, oldPasscode });
      return <ChoosePasscode lead={strings.choose} onChosen={replace} />;
    }
    case 'consent':
      return (
        <RotationConsent question={stage.question} onAnswer={(accept) => rotate({ ...stage.call, accept })} />
      );
    case 'done':
      return (
        <Result
          result={stage.result}
          isResumed={stage.call.action === 'finishRotation'}
          onCode={() => setStage({ name: 'code' })}
          onAgain={() => begin(stage.call.passcode)}
        />
      );
    case 'code':
      return <NewCode onDone={() => go('overview')} />;
  }
}

function Intro({ onReady }: { readonly onReady: () => Promise<void> }) {
  const task = useTask();
  return (
    <Page title={strings.title} lead={strings.lead} icon="shield">
      <section class="card list">
        {strings.points.map(([icon, name, state]) => (
          <Item key={name} icon={icon} name={name} state={state} />
        ))}
      </section>
      <Failure error={task.error} />
      <Actions>
        <Button kind="primary" onClick={() => task.run(onReady)}>
          {strings.ready}
        </Button>
      </Actions>
    </Page>
  );
}

interface ResultProps {
  readonly result: Done;
  readonly isResumed: boolean;
  readonly onCode: () => void;
  readonly onAgain: () => void;
}

function Result({ result: { ended = [] }, isResumed, onCode, onAgain }: ResultProps) {
  const { go } = useApp();
  return (
    <Page title={isResumed ? strings.resumed : strings.done} lead={strings.doneLead} icon="check" tone="good">
      {isResumed && (
        <Notice tone="info">
          <p>{strings.resumedLead}</p>
          <Button onClick={onAgain}>{strings.again}</Button>
        </Notice>
      )}
      {ended.length > 0 && (
        <section class="card">
          <h2>{strings.ended}</h2>
          <ul>
            {ended.map(texts.item).map((item) => (
              <li key={item}>{item}</li>
            ))}
          </ul>
        </section>
      )}
      <p class="muted small">{strings.remains}</p>
      <Actions>
        <Button kind="primary" onClick={onCode}>
          {texts.overview.makeCode}
        </Button>
        <Button kind="quiet" onClick={() => go('overview')}>
          {texts.later}
        </Button>
      </Actions>
    </Page>
  );
}
