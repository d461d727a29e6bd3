/** Backing up: files are chosen, encrypted for the person's key, and saved where they like. */

import { useState } from 'preact/hooks';
import { ownerOf } from '#client';
import { recordKeyOf } from '../../format/record.ts';
import { now } from '../clock.ts';
import { DropZone, FilePicker } from '../components/choose-files.tsx';
import { useApp } from '../components/context.ts';
import { Actions, Button, Page } from '../components/page.tsx';
import { StoreForm } from '../components/store-form.tsx';
import { Failure, UserError } from '../components/task.tsx';
import { TransferCard, useTransfer } from '../components/transfer.tsx';
import { Unlock } from '../components/unlock.tsx';
import { bytesIn, type ChosenFile, countFiles } from '../files/chosen.ts';
import { type Saved, saveToDisk, saveToStore } from '../files/create-backup.ts';
import { isKeyReplaced } from '../files/key-check.ts';
import type { Store } from '../files/store.ts';
import {
  forgetBackup,
  rememberBackup,
  rememberedBackup,
  rememberedRecordKey,
  rememberLastBackup,
} from '../remembered.ts';
import { currentKey } from '../results.ts';
import { texts } from '../texts.ts';

export function BackUp() {
  const { account, details, session, reload, go } = useApp();
  const [{ header, recordKey, ownerKey }, setKeys] = useState(() => ({
    header: rememberedBackup(details),
    recordKey: rememberedRecordKey(details),
    ownerKey: details.registration?.core.ownerKey,
  }));
  const [wasReplaced, setReplaced] = useState(false);
  const [chosen, setChosen] = useState<{ files: readonly ChosenFile[]; lacksEmptyFolders: boolean }>();
  const [saved, setSaved] = useState<Saved>();
  const [toStore, setToStore] = useState(false);
  const transfer = useTransfer();
  const strings = texts.backUp;

  if (header === undefined || recordKey === undefined || ownerKey === undefined) {
    const open = async () => {
      const key = await currentKey(account);
      const found = await rememberBackup(await account.vault(), key);
      if (found === undefined) throw new UserError(strings.stale);
      setKeys({ header: found, recordKey: recordKeyOf(key), ownerKey: ownerOf(key).publicKey });
    };
    return (
      <Page title={strings.title} lead={wasReplaced ? strings.replaced : strings.unlock} icon="lock">
        <Unlock action={texts.next} onUnlocked={open} />
      </Page>
    );
  }
  if (saved !== undefined) {
    const { place, bytes, isDownload } = saved;
    const [title, lead] = isDownload
      ? [strings.downloading, strings.downloadingLead(place)]
      : [strings.done, strings.doneLead(place, bytes)];
    return (
      <Page title={title} lead={lead} icon="check" tone="good">
        <Actions>
          <Button kind="primary" onClick={() => go('overview')}>
            {texts.done}
          </Button>
          <Button onClick={() => setSaved(undefined)}>{strings.again}</Button>
        </Actions>
      </Page>
    );
  }
  const choose = (files: readonly ChosenFile[], lacksEmptyFolders: boolean) =>
    setChosen({ files, lacksEmptyFolders });
  const files = chosen?.files ?? [];
  const checkKey = async () => {
    if (!(await isKeyReplaced(session, ownerKey))) return;
    forgetBackup(details);
    await reload();
    setReplaced(true);
    setKeys({ header: undefined, recordKey: undefined, ownerKey: undefined });
    throw new UserError(strings.notSaved);
  };
  const start = (store?: Store) =>
    transfer.run(bytesIn(files), async (onRead, signal) => {
      const job = { files, header, recordKey, checkKey, onRead, signal };
      setSaved(await (store === undefined ? saveToDisk(job) : saveToStore(job, store)));
      setChosen(undefined);
      rememberLastBackup(details, { atMs: now(), files: countFiles(files), bytes: bytesIn(files) });
    });
  const summary = files.length === 0 ? strings.nothing : strings.chosen(countFiles(files), bytesIn(files));
  return (
    <Page title={strings.title} lead={chosen && summary} icon="up">
      <Failure error={transfer.error} />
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
        <StoreForm action={strings.start} onChosen={start} onCancel={() => setToStore(false)} />
      ) : (
        <DropZone onChosen={choose}>
          <Actions>
            <Button kind="primary" onClick={() => start()}>
              {strings.start}
            </Button>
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
