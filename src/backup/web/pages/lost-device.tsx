/** "I lost a device": replaces the backup key, or finishes a rotation that was interrupted. */

import { useEffect, useState } from 'preact/hooks';
import type { BackupAccount, LostDeviceOptions } from '#client';
import { canonicalPasscode } from '#client/internal';
import { toHex } from '#protocol/base';
import { openSavedKey } from '../../device/rotation/pending-keys.ts';
import { useApp } from '../components/context.ts';
import { SecretField, useKeypad } from '../components/field.tsx';
import { Go, Success } from '../components/go.tsx';
import { NoCode } from '../components/notices.tsx';
import { Button, Form, Notice, Page, Points } from '../components/page.tsx';
import { TaskActions, useTask, WrongInput } from '../components/task.tsx';
import { Unlock, type Unlocked } from '../components/unlock.tsx';
import { forgetSavedKeys, savedKeysOf } from '../notes.ts';
import { type Done, requireDone } from '../results.ts';
import { texts } from '../texts.ts';
import { ChooseMethods, type Methods } from './choose-methods.tsx';
import { type Question, RotationConsent } from './rotation-consent.tsx';

const strings = texts.lost;

interface Call extends Pick<LostDeviceOptions, 'accept' | 'oldPasscode' | 'recoveryCode'> {
  readonly action: 'reportLostDevice' | 'finishRotation';
  readonly passcode: string;
}

type Stage =
  | { readonly name: 'intro' | 'saved' | 'unlock' }
  | { readonly name: 'passcode'; readonly oldPasscode: string | undefined }
  | { readonly name: 'consent'; readonly call: Call; readonly question: Question }
  | { readonly name: 'done'; readonly call: Call; readonly result: Done };

export function LostDevice() {
  const { account, state, reading, session } = useApp();
  const [stage, setStage] = useState<Stage>({ name: 'intro' });
  const [hasSavedKey, setHasSavedKey] = useState(false);
  // An outage must not make this browser forget the report, and back up with the lost key.
  const isHeldUp = state.problem !== undefined && stage.name === 'unlock' && !hasSavedKey;
  useEffect(() => void (isHeldUp && account.noteLostDevice()), [isHeldUp]);

  const rotate = async (call: Call): Promise<void> => {
    const { action, passcode, ...options } = call;
    const result = await account[action](passcode, options);
    if (result.kind === 'confirm') return setStage({ name: 'consent', call, question: result });
    // An interrupted try may have set this passcode already.
    const isBegun = result.kind === 'state-changed' && account.state.actions.includes('finishRotation');
    if (isBegun && action === 'reportLostDevice') return rotate({ ...call, action: 'finishRotation' });
    if (result.kind === 'refused' && result.reason === 'needs-unlock')
      throw new WrongInput(strings.saved.wrong);
    const done = requireDone(result);
    forgetSavedKeys(session);
    const { recoveryCode } = options;
    if (action === 'finishRotation' && recoveryCode !== undefined)
      requireDone(await account.addMethod({ recoveryCode }, { accept: ['recovery-code'] }));
    setStage({ name: 'done', call, result: done });
  };
  const begin = (oldPasscode?: string) => setStage({ name: 'passcode', oldPasscode });
  const finishOrBegin = async ({ passcode }: Unlocked) => {
    if (passcode !== undefined && account.state.actions.includes('finishRotation'))
      return rotate({ action: 'finishRotation', passcode });
    begin(passcode);
  };
  const finishWithSavedKey = async (passcode: string) => {
    const saved = savedKeysOf(session, state.owner);
    if (saved.length > 0) {
      const key = await openSavedKey(saved, passcode);
      if (key === undefined) throw new WrongInput(strings.saved.wrong);
      requireDone(await account.unlock({ key: toHex(key.reveal()) }));
    }
    await rotate({ action: 'finishRotation', passcode });
  };
  const ready = async () => {
    const { owner } = await account.refresh();
    const isSealed = (await account.ownerKeys()).some((key) => key.owner === owner && key.hasSealedKey);
    const isSaved = isSealed || savedKeysOf(session, owner).length > 0;
    setHasSavedKey(isSaved);
    setStage({ name: isSaved ? 'saved' : 'unlock' });
  };

  switch (stage.name) {
    case 'intro':
      return <Intro onReady={ready} />;
    case 'saved':
      return <SavedKey onTyped={finishWithSavedKey} onSkip={() => setStage({ name: 'unlock' })} />;
    case 'unlock':
      return (
        <Page
          title={strings.unlock}
          lead={reading?.rotation === 'none' ? undefined : strings.newest}
          icon="lock"
        >
          <Unlock
            action={reading?.rotation === 'interrupted' ? strings.finish : texts.next}
            onUnlocked={finishOrBegin}
          />
        </Page>
      );
    case 'passcode': {
      const { oldPasscode } = stage;
      const replace = (methods: Methods) => rotate({ action: 'reportLostDevice', ...methods, oldPasscode });
      const check = async (passcode: string) => {
        if (await isOldPasscode(account, passcode, oldPasscode)) throw new WrongInput(strings.oldPasscode);
      };
      return (
        <ChooseMethods lead={strings.choose} action={strings.replace} check={check} onChosen={replace} />
      );
    }
    case 'consent':
      return (
        <RotationConsent question={stage.question} onAnswer={(accept) => rotate({ ...stage.call, accept })} />
      );
    case 'done': {
      const { call, result } = stage;
      return (
        <Result
          result={result}
          onAgain={call.action === 'finishRotation' ? () => begin(call.passcode) : undefined}
        />
      );
    }
  }
}

/**
 * Tells whether a new passcode is the account's present one. It uses no guess.
 * @param typed the passcode with which the person has unlocked, if they used one
 */
async function isOldPasscode(
  account: BackupAccount,
  passcode: string,
  typed: string | undefined,
): Promise<boolean> {
  if (typed !== undefined) return canonicalPasscode(typed) === canonicalPasscode(passcode);
  const [key] = await account.keysForRestore();
  if (key === undefined) return false;
  // Ignore a failure: the rotation checks again, and reports it.
  return account
    .vault()
    .then((vault) => vault.checkPasscode(passcode, key))
    .catch(() => false);
}

function Intro({ onReady }: { readonly onReady: () => Promise<void> }) {
  const task = useTask();
  return (
    <Page title={strings.title} lead={strings.lead} icon="shield">
      <Points points={strings.points} />
      <TaskActions task={task} working={texts.open.working}>
        <Button kind="primary" onClick={() => task.run(onReady)}>
          {strings.ready}
        </Button>
      </TaskActions>
    </Page>
  );
}

interface SavedKeyProps {
  readonly onTyped: (passcode: string) => Promise<void>;
  readonly onSkip: () => void;
}

/** Asks for the passcode under which this browser saved the new key of a rotation. That makes no guess. */
function SavedKey({ onTyped, onSkip }: SavedKeyProps) {
  const [typed, setTyped] = useState('');
  const keypad = useKeypad();
  const task = useTask();
  return (
    <Page title={strings.saved.title} lead={strings.saved.lead} icon="lock">
      <Form onSubmit={() => task.run(() => onTyped(typed))}>
        <SecretField
          label={texts.open.label.passcode}
          value={typed}
          onType={setTyped}
          isNumeric={keypad.isNumeric}
          disabled={task.busy}
        >
          {keypad.toggle}
        </SecretField>
        <TaskActions task={task} working={texts.open.working}>
          <Button kind="primary">{strings.finish}</Button>
          <Button kind="quiet" onClick={onSkip}>
            {strings.saved.other}
          </Button>
        </TaskActions>
      </Form>
    </Page>
  );
}

/** @param onAgain set if an earlier rotation was finished, so that no further key was made */
function Result({ result, onAgain }: { readonly result: Done; readonly onAgain: (() => void) | undefined }) {
  const ended = result.ended?.map(texts.item) ?? [];
  return (
    <Success hasNewKey title={onAgain ? strings.resumed : strings.done} lead={strings.doneLead}>
      {onAgain && (
        <Notice tone="info">
          <p>{strings.resumedLead}</p>
          <Button onClick={onAgain}>{strings.again}</Button>
        </Notice>
      )}
      {ended.length > 0 && (
        <section class="card">
          <h2>{strings.ended}</h2>
          <ul>
            {ended.map((item) => (
              <li key={item}>{item}</li>
            ))}
          </ul>
        </section>
      )}
      <Notice tone="info">
        <p>{strings.oldSheet}</p>
        <Go to="change/print">{strings.print}</Go>
      </Notice>
      <p class="muted small">{strings.remains}</p>
      <NoCode />
    </Success>
  );
}
