/** "I lost a device": replaces the backup key, or finishes a rotation that was interrupted. */

import { useState } from 'preact/hooks';
import { isFromRotation, type Rotated } from '#client';
import { HoldfastError, toHex } from '#protocol/base';
import {
  type PendingKey,
  type RotationCall,
  rotateWithSavedKey,
  savedKeysInForce,
} from '../../device/rotation/pending-keys.ts';
import {
  earlierKeysOf,
  isKeyHistoryFull,
  keyOfDigits,
  unopenedIn,
  unrevokedKey,
} from '../../device/rotation/state.ts';
import { type BackupKey, generateBackupKey } from '../../format/key.ts';
import type { Ownership } from '../account-actions.ts';
import { useApp } from '../components/context.ts';
import { OpenVault } from '../components/open-vault.tsx';
import { Actions, Button, Item, Notice, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { pendingKeysOf, unfinishedRotation } from '../notes.ts';
import { rememberBackup } from '../remembered.ts';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';
import { NewCode } from './recovery-code.tsx';
import { RotationConsent } from './rotation-consent.tsx';
import { SavedKey } from './saved-key.tsx';

const strings = texts.lost;

interface Call extends RotationCall {
  readonly onlyFinishes?: true;
}

type Stage =
  | { readonly name: 'intro' | 'unlock' }
  | { readonly name: 'passcode'; readonly call: Omit<Call, 'passcode'> }
  | { readonly name: 'saved'; readonly saved: readonly PendingKey[] }
  | { readonly name: 'consent'; readonly call: Call; readonly refusal: unknown }
  | { readonly name: 'done' | 'code'; readonly result: Rotated; readonly passcode: string };

export function LostDevice() {
  const { account, session, reload, go } = useApp();
  const [stage, setStage] = useState<Stage>({ name: 'intro' });
  const { vault } = account;

  const rotate = async (call: Call) => {
    const wasUnfinished = unfinishedRotation.read(session);
    unfinishedRotation.save(session, true);
    try {
      const options = { ...call.options, about: [session.name] };
      const result = await rotateWithSavedKey(pendingKeysOf(session), vault, { ...call, options });
      if (result.unfinished.length === 0) unfinishedRotation.clear(session);
      await rememberBackup(await session.vault(result.fleet), keyOfDigits(result.key));
      await reload();
      // A second try on this page belongs to the same rotation.
      const resumed = call.onlyFinishes ?? result.key !== toHex(call.newKey.reveal());
      setStage({ name: 'done', result: { ...result, resumed }, passcode: call.passcode });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (!wasUnfinished && !error.evidence['mayBeInForce']) unfinishedRotation.clear(session);
      if (unopenedIn(error).length > 0 || isKeyHistoryFull(error))
        return setStage({ name: 'consent', call, refusal: error });
      throw error.code === 'wrong-passcode' ? new UserError(strings.otherPasscode) : error;
    }
  };
  const begin = (old: BackupKey, oldPasscode?: string) =>
    setStage({ name: 'passcode', call: { old, newKey: generateBackupKey(), options: { oldPasscode } } });
  const finishOrBegin = async (key: BackupKey, passcode: string, old: BackupKey | undefined) =>
    old === undefined ? begin(key, passcode) : rotate({ old, newKey: key, passcode, onlyFinishes: true });
  const opened = async ({ key, passcode }: Ownership) =>
    passcode === undefined ? begin(key) : finishOrBegin(key, passcode, await unrevokedKey(vault, key));
  const openedSaved = async (key: BackupKey, passcode: string) =>
    finishOrBegin(key, passcode, (await earlierKeysOf(vault, key))[0]);
  const ready = async () => {
    await reload();
    const saved = await savedKeysInForce(pendingKeysOf(session), vault);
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
          lead={isFromRotation(account.registration) ? strings.newest : undefined}
          icon="lock"
        >
          <OpenVault action={texts.next} onOpened={opened} />
        </Page>
      );
    case 'passcode':
      return (
        <ChoosePasscode lead={strings.choose} onChosen={(passcode) => rotate({ ...stage.call, passcode })} />
      );
    case 'consent': {
      const { call, refusal } = stage;
      return (
        <RotationConsent
          refusal={refusal}
          options={call.options ?? {}}
          onAnswer={(options) => rotate({ ...call, options })}
        />
      );
    }
    case 'done':
      return (
        <Result
          result={stage.result}
          onCode={() => setStage({ ...stage, name: 'code' })}
          onAgain={() => begin(keyOfDigits(stage.result.key), stage.passcode)}
        />
      );
    case 'code':
      return <NewCode backupKey={keyOfDigits(stage.result.key)} onDone={() => go('overview')} />;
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
  readonly result: Rotated;
  readonly onCode: () => void;
  readonly onAgain: () => void;
}

function Result({ result: { ended, unfinished, resumed }, onCode, onAgain }: ResultProps) {
  const { go } = useApp();
  const isSafe = unfinished.length === 0;
  const title = resumed ? strings.resumed : strings.done;
  return (
    <Page
      title={isSafe ? title : strings.notDone}
      lead={strings.doneLead}
      icon={isSafe ? 'check' : 'alert'}
      tone={isSafe ? 'good' : 'warn'}
    >
      {!isSafe && <Notice tone="warn">{strings.unreached}</Notice>}
      {resumed && (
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
