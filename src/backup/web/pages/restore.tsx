/**
 * Restoring: the backup is chosen, the vault gives its key, and the person learns who made the backup before
 * anything is decrypted.
 */

import { useState } from 'preact/hooks';
import { parseKey } from '#client/internal';
import type { OpenedBackup } from '../../device/backups/select-version.ts';
import { findTypo } from '../../device/backups/typo.ts';
import { isHybrid } from '../../format/header.ts';
import type { Version } from '../../storage/versions.ts';
import { CheckDownload } from '../components/check-download.tsx';
import { FilePicker } from '../components/choose-files.tsx';
import { useApp } from '../components/context.ts';
import { Success } from '../components/go.tsx';
import { Actions, Busy, Button, Item, Notice, Page } from '../components/page.tsx';
import { StoredBackups } from '../components/stored-backups.tsx';
import { Failure, useTask, WrongInput } from '../components/task.tsx';
import { TransferCard, useTransfer } from '../components/transfer.tsx';
import { Unlock, type Unlocked } from '../components/unlock.tsx';
import { versionsIn } from '../files/backup-source.ts';
import type { ChosenFile } from '../files/chosen.ts';
import { chooseFolder, hasFolders } from '../files/folders.ts';
import { secretOf, selectWith } from '../files/keys.ts';
import { archiveBytes, type Restored, restoreBackup } from '../files/restore-backup.ts';
import { explainStoreErrors } from '../files/store.ts';
import { texts } from '../texts.ts';
import { isUnlocked } from '../use-account.ts';

const strings = texts.restore;

/** Backups that wait for a key. */
interface Locked {
  readonly versions: readonly Version[];
  /** Why the account's key opens none of them. */
  readonly otherKey?: string;
}

export function Restore() {
  const { account, reading } = useApp();
  const [locked, setLocked] = useState<Locked>();
  const [backup, setBackup] = useState<OpenedBackup & { readonly bytes: number }>();
  const [fromStore, setFromStore] = useState(false);
  const task = useTask();
  /** Tries the keys of this visit, so that another backup needs no passcode. */
  const open = async (versions: readonly Version[]): Promise<boolean> => {
    const selected = await explainStoreErrors(() => selectWith(account, versions));
    if (selected === undefined) return false;
    setBackup({ ...selected, bytes: await archiveBytes(selected) });
    setLocked(undefined);
    return true;
  };
  const askForPrintedKey = (versions: readonly Version[]) =>
    setLocked({ versions, otherKey: explainOtherKey(versions, reading?.account) });
  const select = (find: () => Promise<readonly Version[]>) =>
    task.run(async () => {
      const versions = await find();
      if (await open(versions)) return;
      if (isUnlocked(account.state)) askForPrintedKey(versions);
      else setLocked({ versions });
    });
  if (backup !== undefined) return <RestoreFiles backup={backup} onOther={() => setBackup(undefined)} />;
  if (locked !== undefined) {
    const { versions, otherKey } = locked;
    const unlocked = async ({ unconfirmedKey }: Unlocked) => {
      if (await open(versions)) return;
      if (unconfirmedKey !== undefined) throw new WrongInput(await explainWrongKey(versions, unconfirmedKey));
      askForPrintedKey(versions);
    };
    return (
      <Page title={strings.unlock} icon="lock">
        <div role="alert">{otherKey && <Notice tone="warn">{otherKey}</Notice>}</div>
        <Unlock
          key={otherKey}
          action={texts.next}
          takesEarlierKey
          first={otherKey ? 'key' : undefined}
          onUnlocked={unlocked}
        />
        <Button kind="quiet" onClick={() => setLocked(undefined)}>
          {strings.other}
        </Button>
      </Page>
    );
  }
  const choose = (chosen: readonly ChosenFile[]) =>
    void (chosen.length > 0 && select(() => versionsIn(chosen)));
  return (
    <Page title={strings.title} lead={strings.lead} icon="down">
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.loading} />
      ) : fromStore ? (
        <StoredBackups
          onChosen={(backup) => select(async () => [backup])}
          onCancel={() => setFromStore(false)}
        />
      ) : (
        <Actions>
          <FilePicker label={strings.choose} primary onChosen={choose} />
          <FilePicker label={strings.chooseFolder} folder onChosen={choose} />
          <Button onClick={() => setFromStore(true)}>{texts.store.from}</Button>
        </Actions>
      )}
    </Page>
  );
}

/** Tells a mistyped key from another one by the backups' headers. An archive alone has none. */
async function explainWrongKey(versions: readonly Version[], typed: string): Promise<string> {
  const recipients = versions.flatMap(({ header }) => header?.recipient ?? []);
  const [newest] = recipients;
  if (newest === undefined) return strings.wrongKey.unknown;
  const group = await findTypo(secretOf(parseKey(typed)), recipients);
  if (group !== undefined) return strings.wrongKey.mistyped(group);
  // A sheet names each key by its hybrid recipient.
  return isHybrid(newest) ? strings.wrongKey.other(newest) : strings.wrongKey.unknown;
}

/** Uses the backups' headers, which name the account. An archive alone has none. */
function explainOtherKey(versions: readonly Version[], accountId: string | undefined): string {
  const owners = versions.flatMap(({ header }) => (header && 'slot' in header ? header.slot : []));
  if (accountId === undefined || owners.length === 0) return strings.otherKey.unknown;
  return owners.some((id) => id === accountId) ? strings.otherKey.earlier : strings.otherKey.foreign;
}

interface RestoreFilesProps {
  readonly backup: OpenedBackup & { readonly bytes: number };
  readonly onOther: () => void;
}

function RestoreFiles({ backup, onOther }: RestoreFilesProps) {
  const { state } = useApp();
  const [restored, setRestored] = useState<Restored>();
  const transfer = useTransfer();
  const { record, skipped, version } = backup;
  const gaps = record === undefined ? 0 : record.leftOut.count + record.changed.count;
  const earlier = state.screen === 'unavailable' ? strings.unconfirmed : strings.earlier;
  if (restored !== undefined) {
    const warning = record === undefined && <Notice tone="warn">{strings.unvouched}</Notice>;
    if ('download' in restored) {
      return (
        <CheckDownload download={restored.download} advice={strings.archive}>
          {warning}
        </CheckDownload>
      );
    }
    return (
      <Success title={strings.done} lead={strings.doneLead(restored.files, restored.place)}>
        {warning}
        {restored.links > 0 && <Notice tone="warn">{strings.links(restored.links)}</Notice>}
      </Success>
    );
  }
  const start = (asDownload: boolean) =>
    transfer.run(backup.bytes, async (read, signal) =>
      setRestored(await restoreBackup(backup, asDownload ? undefined : await chooseFolder(), read, signal)),
    );
  return (
    <Page title={strings.ready} icon="down">
      {record === undefined ? (
        <Notice tone="warn">
          <p>{strings.unvouched}</p>
          {version.header === undefined && <p>{strings.useFolder}</p>}
        </Notice>
      ) : (
        <section class="card list">
          <Item
            icon="shield"
            tone={backup.hasEarlierKey ? 'warn' : 'good'}
            name={backup.hasEarlierKey ? earlier : strings.vouched}
            state={strings.about(version.startedMs, record)}
          />
        </section>
      )}
      {backup.hasEarlierKey && <Notice tone="warn">{strings.earlierLead}</Notice>}
      {skipped.length > 0 && <Notice tone="warn">{strings.skipped(skipped.length)}</Notice>}
      {gaps > 0 && <Notice tone="warn">{strings.incomplete(gaps)}</Notice>}
      <Failure error={transfer.error} />
      {transfer.busy ? (
        <TransferCard transfer={transfer} title={strings.working} />
      ) : (
        <Actions>
          <Button kind={record ? 'primary' : 'danger'} onClick={() => start(false)}>
            {record ? strings.start : strings.anyway}
          </Button>
          {hasFolders() && <Button onClick={() => start(true)}>{strings.download}</Button>}
          <Button onClick={onOther}>{strings.other}</Button>
        </Actions>
      )}
    </Page>
  );
}
