/**
 * Restoring: the backup is chosen, the vault gives its key, and the person learns who made the backup before
 * anything is decrypted.
 */

import { useState } from 'preact/hooks';
import type { BackupAccount } from '#client';
import {
  type OpenedBackup,
  selectEarlierVersion,
  selectVersion,
} from '../../device/backups/select-version.ts';
import { earlierKeysOf, keyOfDigits } from '../../device/rotation/state.ts';
import type { Version } from '../../storage/versions.ts';
import { FilePicker } from '../components/choose-files.tsx';
import { useApp } from '../components/context.ts';
import { Actions, Busy, Button, Item, Notice, Page } from '../components/page.tsx';
import { StoredBackups } from '../components/stored-backups.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { TransferCard, useTransfer } from '../components/transfer.tsx';
import { Unlock } from '../components/unlock.tsx';
import { versionsIn } from '../files/backup-source.ts';
import type { ChosenFile } from '../files/chosen.ts';
import { archiveBytes, type Restored, restoreBackup } from '../files/restore-backup.ts';
import { rememberBackup } from '../remembered.ts';
import { currentKey } from '../results.ts';
import { texts } from '../texts.ts';

const strings = texts.restore;

export function Restore() {
  const { account } = useApp();
  const [versions, setVersions] = useState<readonly Version[]>();
  const [isUnlocked, setUnlocked] = useState(false);
  const [backup, setBackup] = useState<OpenedBackup & { readonly bytes: number }>();
  const [fromStore, setFromStore] = useState(false);
  const task = useTask();
  /** Goes on when both are there. The key stays, so that another backup needs no passcode. */
  const select = (find: () => Promise<readonly Version[]>, canOpen = isUnlocked) =>
    task.run(async () => {
      const found = await find();
      setVersions(canOpen ? undefined : found);
      if (!canOpen) return;
      const selected = await selectWith(account, found);
      if (selected === undefined) throw new UserError(strings.damaged);
      setBackup({ ...selected, bytes: await archiveBytes(selected) });
    });
  if (backup !== undefined) return <RestoreFiles backup={backup} onOther={() => setBackup(undefined)} />;
  if (versions !== undefined) {
    const open = async () => {
      // An earlier key may be a mistyped one, so the next backup asks again.
      const isCurrent = account.state.screen === 'on';
      if (isCurrent) await rememberBackup(await account.vault(), await currentKey(account));
      setUnlocked(isCurrent);
      await select(async () => versions, true);
    };
    return (
      <Page title={strings.unlock} icon="lock">
        <Unlock action={texts.next} takesEarlierKey onUnlocked={open} />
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

/** Prefers the current key's backups. An old recovery code may have given an earlier key. */
async function selectWith(
  account: BackupAccount,
  versions: readonly Version[],
): Promise<OpenedBackup | undefined> {
  const [key, ...others] = (await account.keysForRestore()).map(keyOfDigits);
  if (key === undefined) return undefined;
  const own = await (account.state.screen === 'on'
    ? selectVersion(versions, key)
    : selectEarlierVersion(versions, [key]));
  return (
    own ?? selectEarlierVersion(versions, [...others, ...(await earlierKeysOf(await account.vault(), key))])
  );
}

interface RestoreFilesProps {
  readonly backup: OpenedBackup & { readonly bytes: number };
  readonly onOther: () => void;
}

function RestoreFiles({ backup, onOther }: RestoreFilesProps) {
  const { go } = useApp();
  const [restored, setRestored] = useState<Restored>();
  const transfer = useTransfer();
  const { record, skipped, version } = backup;
  const gaps = record === undefined ? 0 : record.leftOut.count + record.changed.count;
  if (restored !== undefined) {
    const { unpacked } = restored;
    const lead = unpacked ? strings.doneLead(unpacked.files, unpacked.place) : strings.archive;
    return (
      <Page title={strings.done} lead={lead} icon="check" tone="good">
        {record === undefined && <Notice tone="warn">{strings.unvouched}</Notice>}
        {unpacked && unpacked.links > 0 && <Notice tone="warn">{strings.links(unpacked.links)}</Notice>}
        <Button kind="primary" onClick={() => go('overview')}>
          {texts.done}
        </Button>
      </Page>
    );
  }
  const start = () =>
    transfer.run(backup.bytes, async (read, signal) =>
      setRestored(await restoreBackup(backup, read, signal)),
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
            name={backup.hasEarlierKey ? strings.earlier : strings.vouched}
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
          <Button kind={record ? 'primary' : 'danger'} onClick={start}>
            {record ? strings.start : strings.anyway}
          </Button>
          <Button onClick={onOther}>{strings.other}</Button>
        </Actions>
      )}
    </Page>
  );
}
