/** "I lost a device": replaces the backup key, or finishes a rotation that was interrupted. */
import { useState } from 'preact/hooks';
import { generateKey, type Rotated, type RotateOptions } from '#client';
import { HoldfastError } from '#protocol/base';
import {
  describeItem,
  isFromRotation,
  isHistoryFull,
  keyOfDigits,
  unopenedIn,
  unrevokedKey,
} from '../../device/rotation/state.ts';
import type { BackupKey } from '../../format/key.ts';
import type { Ownership } from '../account-actions.ts';
import { useApp } from '../components/context.ts';
import { OpenVault } from '../components/open-vault.tsx';
import { Actions, Button, Item, Notice, Page } from '../components/page.tsx';
import { UserError } from '../components/task.tsx';
import { unfinishedRotation } from '../notes.ts';
import { rememberBackup } from '../remembered.ts';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';
import { NewCode } from './recovery-code.tsx';
import { RotationConsent } from './rotation-consent.tsx';

const words = texts.lost;

/** The arguments of `Vault.rotate`. */
interface Call {
  readonly old: BackupKey;
  readonly passcode: string;
  readonly options: RotateOptions;
  readonly onlyFinishes?: true;
}

type Stage =
  | { readonly name: 'intro' | 'unlock' }
  | { readonly name: 'passcode'; readonly old: BackupKey; readonly newKey: string }
  | { readonly name: 'consent'; readonly call: Call; readonly refusal: unknown }
  | { readonly name: 'done' | 'code'; readonly result: Rotated };

export function LostDevice() {
  const { account, session, reload, go } = useApp();
  const [stage, setStage] = useState<Stage>({ name: 'intro' });
  const { vault } = account;

  const rotate = async (call: Call) => {
    const wasUnfinished = unfinishedRotation.read(session);
    unfinishedRotation.save(session, true);
    try {
      const result = await vault.rotate(call.old.reveal(), call.passcode, {
        ...call.options,
        about: [session.name],
      });
      if (result.unfinished.length === 0) unfinishedRotation.clear(session);
      await rememberBackup(await session.vault(result.fleet), keyOfDigits(result.key));
      await reload();
      // A second try on this page belongs to the same rotation.
      const resumed = call.onlyFinishes ?? result.key !== call.options.newKey;
      setStage({ name: 'done', result: { ...result, resumed } });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (!wasUnfinished && !error.evidence['mayBeInForce']) unfinishedRotation.clear(session);
      if (unopenedIn(error).length > 0 || isHistoryFull(error))
        return setStage({ name: 'consent', call, refusal: error });
      throw error.code === 'wrong-passcode' ? new UserError(words.otherPasscode) : error;
    }
  };
  const begin = (old: BackupKey) => setStage({ name: 'passcode', old, newKey: generateKey() });
  const opened = async ({ key, passcode }: Ownership) => {
    if (passcode === undefined) return begin(key);
    const old = await unrevokedKey(vault, key);
    return old === undefined
      ? begin(key)
      : rotate({ old, passcode, options: { newKey: key.reveal() }, onlyFinishes: true });
  };

  switch (stage.name) {
    case 'intro':
      return <Intro onReady={() => reload().then(() => setStage({ name: 'unlock' }))} />;
    case 'unlock':
      return (
        <Page
          title={words.unlock}
          lead={isFromRotation(account.registration) ? words.newest : undefined}
          icon="lock"
        >
          <OpenVault action={texts.next} onOpened={opened} />
        </Page>
      );
    case 'passcode': {
      const { old, newKey } = stage;
      return (
        <ChoosePasscode
          lead={words.choose}
          onChosen={(passcode) => rotate({ old, passcode, options: { newKey } })}
        />
      );
    }
    case 'consent': {
      const { call, refusal } = stage;
      return (
        <RotationConsent
          refusal={refusal}
          options={call.options}
          onAnswer={(options) => rotate({ ...call, options })}
        />
      );
    }
    case 'done':
      return (
        <Result
          result={stage.result}
          onCode={() => setStage({ ...stage, name: 'code' })}
          onAgain={() => begin(keyOfDigits(stage.result.key))}
        />
      );
    case 'code':
      return <NewCode backupKey={keyOfDigits(stage.result.key)} onDone={() => go('overview')} />;
  }
}

function Intro({ onReady }: { readonly onReady: () => unknown }) {
  return (
    <Page title={words.title} lead={words.lead} icon="shield">
      <section class="card list">
        {words.points.map(([icon, name, state]) => (
          <Item key={name} icon={icon} name={name} state={state} />
        ))}
      </section>
      <Actions>
        <Button kind="primary" onClick={onReady}>
          {words.ready}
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
  const title = resumed ? words.resumed : words.done;
  return (
    <Page
      title={isSafe ? title : words.notDone}
      lead={words.doneLead}
      icon={isSafe ? 'check' : 'alert'}
      tone={isSafe ? 'good' : 'warn'}
    >
      {!isSafe && <Notice tone="warn">{words.unreached}</Notice>}
      {resumed && (
        <Notice tone="info">
          <p>{words.resumedLead}</p>
          <Button onClick={onAgain}>{words.again}</Button>
        </Notice>
      )}
      {ended.length > 0 && (
        <section class="card">
          <h2>{words.ended}</h2>
          <ul>
            {ended.map(describeItem).map((item) => (
              <li key={item}>{item}</li>
            ))}
          </ul>
        </section>
      )}
      <p class="muted small">{words.remains}</p>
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
