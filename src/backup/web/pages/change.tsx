/** Changes an account. Each change first asks for a recovery method, so that a stolen sign-in changes nothing. */

import { useState } from 'preact/hooks';
import type { AccountItem, AccountMethod } from '#client';
import type { BackupKey } from '../../format/key.ts';
import { useApp } from '../components/context.ts';
import { Actions, Busy, Button, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { Unlock, type Unlocked } from '../components/unlock.tsx';
import { rememberBackup } from '../remembered.ts';
import { currentKey, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { Contacts } from './contacts.tsx';
import { Overview } from './overview.tsx';
import { PrintedKey } from './printed-key.tsx';
import { NewCode } from './recovery-code.tsx';
import { Superseded } from './superseded.tsx';

export type Action = keyof typeof texts.change;

/** "#change/passcode", or "#change/unkey/ID". */
export function LinkedChange() {
  const { state, go } = useApp();
  const [[, action = '', id]] = useState(() => location.hash.split('/'));
  const [passkey] = useState(() => state.methods.find((method) => method.id === id));
  if (!Object.hasOwn(texts.change, action) || (action === 'unkey' && !passkey)) return <Overview />;
  const next = action === 'object' ? 'overview' : 'account';
  return <Change action={action as Action} passkey={passkey} onDone={() => go(next)} />;
}

interface ChangeProps {
  readonly action: Action;
  /** The passkey to remove. */
  readonly passkey?: AccountMethod | undefined;
  /** If set, `onDone` is called as soon as the change is done, and the caller shows the result. */
  readonly endsAtOnce?: boolean;
  readonly onDone: () => void;
}

export function Change({ action, passkey, endsAtOnce = false, onDone }: ChangeProps) {
  const { account, state, reload, go } = useApp();
  const [key, setKey] = useState<BackupKey>();
  const [superseded, setSuperseded] = useState<readonly AccountItem[]>([]);
  const [isDone, setDone] = useState(false);
  const task = useTask();
  const strings = texts.change[action];
  const finish = async () => (endsAtOnce ? onDone() : reload().then(() => setDone(true)));
  /** An unlock moves the account already. This finds what stays behind, or says why it has not moved. */
  const move = async (endSuperseded: boolean) => {
    const moving = await currentKey(account);
    const moved = await (await account.vault()).move(moving.reveal(), { endSuperseded });
    await account.refresh();
    await rememberBackup(await account.vault(), moving);
    setSuperseded(endSuperseded ? [] : moved.superseded);
  };
  /** The actions that need no further input after the unlock. */
  const atOnce: Partial<Record<Action, (unlocked: Unlocked) => Promise<unknown>>> = {
    // An unlock cancels too, and does not say why it could not.
    object: async ({ cancelled }) => {
      const late = account.state.alerts.find(({ kind }) => kind === 'key-given-out');
      if (late) throw new UserError(late.message);
      if (cancelled === 0 && !requireDone(await account.cancelPendingChanges()).cancelled)
        throw new UserError(texts.failed.late);
    },
    delete: () =>
      account
        .turnOff({ accept: ['backups'] })
        .then(requireDone)
        .then(() => go('overview')),
    move: () => move(false),
    ...(passkey && { unkey: () => account.removeMethod(passkey.id).then(requireDone) }),
  };
  const decided = atOnce[action];
  if (isDone && superseded.length > 0)
    return (
      <Superseded items={superseded} onEnd={() => move(true).then(finish)} onKeep={() => setSuperseded([])} />
    );
  if (isDone) {
    return (
      <Page title={action === 'object' ? texts.cancelled : texts.saved} icon="check" tone="good">
        <Actions>
          <Button kind="primary" onClick={onDone}>
            {texts.done}
          </Button>
        </Actions>
      </Page>
    );
  }
  if (key === undefined) {
    const unlocked = async (how: Unlocked) =>
      decided ? void task.run(() => decided(how).then(finish)) : setKey(await currentKey(account));
    // Somebody has locked the passcode while this tab had the key. Nothing else would open it again.
    const hasOnlyCopy = state.screen === 'on' && state.methods.length === 0;
    return (
      <Page
        title={passkey ? `${strings.title}: ${passkey.name}` : strings.title}
        lead={strings.lead}
        icon={action === 'delete' ? 'alert' : 'lock'}
        tone={action === 'delete' ? 'bad' : undefined}
      >
        <Failure error={task.error} />
        {action === 'object' && task.error !== undefined && (
          <Button onClick={() => go('lost-device')}>{texts.lost.title}</Button>
        )}
        {task.busy ? (
          <Busy text={texts.protect.working} />
        ) : hasOnlyCopy ? (
          <Button kind="primary" onClick={() => unlocked({ passcode: undefined, cancelled: 0 })}>
            {strings.action}
          </Button>
        ) : (
          <Unlock action={strings.action} destroys={action === 'delete'} onUnlocked={unlocked} />
        )}
      </Page>
    );
  }
  if (action === 'code') return <NewCode onDone={finish} />;
  if (action === 'print') return <PrintedKey backupKey={key} onDone={onDone} />;
  if (action === 'contacts') return <Contacts backupKey={key} onDone={onDone} />;
  if (action === 'passkey') {
    const add = (passkeyName: string) => account.addMethod({ passkeyName }).then(requireDone).then(finish);
    return <AddPasskey onAdd={add} onSkip={onDone} asksName />;
  }
  return (
    <ChoosePasscode onChosen={(chosen) => account.changePasscode(chosen).then(requireDone).then(finish)} />
  );
}
