/** Backing up: files are chosen, encrypted for the person's key, and saved where they like. */

import { useState } from 'preact/hooks';
import { now } from '../clock.ts';
import { CheckDownload } from '../components/check-download.tsx';
import { DropZone, FilePicker } from '../components/choose-files.tsx';
import { ChosenFiles } from '../components/chosen-files.tsx';
import { useApp } from '../components/context.ts';
import { Success } from '../components/go.tsx';
import { Notices } from '../components/notices.tsx';
import { Actions, Button, Page } from '../components/page.tsx';
import { StoreForm } from '../components/store-form.tsx';
import { Failure } from '../components/task.tsx';
import { TransferCard, useTransfer } from '../components/transfer.tsx';
import { Unlock } from '../components/unlock.tsx';
import { bytesIn, type ChosenFile, countFiles } from '../files/chosen.ts';
import {
  type BackupJob,
  type Saved,
  saveAsDownload,
  saveToDisk,
  saveToStore,
} from '../files/create-backup.ts';
import { hasFolders } from '../files/folders.ts';
import { UnreadableFile } from '../files/read-files.ts';
import { type LastBackup, lastBackup } from '../notes.ts';
import { texts } from '../texts.ts';

const strings = texts.backUp;

export function BackUp() {
  const { account, state, session } = useApp();
  const [chosen, setChosen] = useState<{ files: readonly ChosenFile[]; lacksEmptyFolders: boolean }>();
  const [saved, setSaved] = useState<Saved & { readonly note: LastBackup }>();
  const [toStore, setToStore] = useState(false);
  const transfer = useTransfer();

  if (saved?.download !== undefined) {
    const confirm = () => lastBackup.save(session, saved.note);
    return <CheckDownload download={saved.download} advice={strings.moveIt} onFound={confirm} />;
  }
  if (saved !== undefined) {
    return (
      <Success title={strings.done} lead={strings.doneLead(saved.place, saved.bytes)}>
        <Button onClick={() => setSaved(undefined)}>{strings.again}</Button>
      </Success>
    );
  }
  const choose = (files: readonly ChosenFile[], lacksEmptyFolders: boolean) => {
    setChosen({ files, lacksEmptyFolders });
    transfer.clear();
  };
  const files = chosen?.files ?? [];
  const size = { files: countFiles(files), bytes: bytesIn(files) };
  const start = (save: (job: BackupJob) => Promise<Saved>) =>
    transfer.run(size.bytes, async (onRead, signal) => {
      const done = await save({ files, account, onRead, signal }).catch((error: unknown) => {
        // The browser reads such a file only if it is chosen again.
        if (error instanceof UnreadableFile) setChosen(undefined);
        throw error;
      });
      const note = { ...size, atMs: now(), owner: done.owner };
      setSaved({ ...done, note });
      setChosen(undefined);
      lastBackup.save(session, { ...note, isUnconfirmed: done.download !== undefined });
    });
  if (!state.canBackUp && !transfer.busy) return <Paused />;
  const summary = files.length === 0 ? strings.nothing : strings.chosen(size);
  return (
    <Page title={strings.title} lead={chosen && summary} icon="up">
      <Failure error={transfer.error} />
      {files.length > 0 && !transfer.busy && !toStore && <ChosenFiles files={files} />}
      {transfer.busy ? (
        <TransferCard transfer={transfer} title={strings.working} />
      ) : files.length === 0 ? (
        <DropZone onChosen={choose}>
          <Actions>
            <FilePicker label={strings.folder} folder primary onChosen={choose} />
            <FilePicker label={strings.files} multiple onChosen={choose} />
          </Actions>
          <p class="muted small pointer">{strings.drop}</p>
        </DropZone>
      ) : toStore ? (
        <StoreForm
          action={strings.start}
          onChosen={(store) => start((job) => saveToStore(job, store))}
          onCancel={() => setToStore(false)}
        />
      ) : (
        <DropZone onChosen={choose}>
          <p class="muted small">{strings.encrypted}</p>
          <Actions>
            <Button kind="primary" onClick={() => start(saveToDisk)}>
              {strings.start}
            </Button>
            {hasFolders() && <Button onClick={() => start(saveAsDownload)}>{strings.download}</Button>}
            <Button onClick={() => setToStore(true)}>{texts.store.save}</Button>
            <Button kind="quiet" onClick={() => setChosen(undefined)}>
              {strings.other}
            </Button>
          </Actions>
          {chosen?.lacksEmptyFolders && <p class="muted small">{strings.withoutEmpty}</p>}
        </DropZone>
      )}
    </Page>
  );
}

/** Says why this browser makes no backup now, and asks for an unlock if that is all it lacks. */
function Paused() {
  const { alerts, screen, owner } = useApp().state;
  const isReplaced = alerts.some(({ kind }) => kind === 'key-replaced');
  if (screen === 'on' || owner === undefined) {
    return (
      <Page title={strings.paused} icon="alert" tone="warn">
        <Notices />
      </Page>
    );
  }
  return (
    <Page title={strings.title} lead={isReplaced ? strings.replaced : strings.unlock} icon="lock">
      <Unlock action={texts.next} onUnlocked={async () => undefined} />
    </Page>
  );
}
