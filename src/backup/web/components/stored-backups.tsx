/** Finds the backups in a store, and lets the person choose one. */
import { useState } from 'preact/hooks';
import { backupsIn, type StoredBackup } from '../files/store.ts';
import { texts } from '../texts.ts';
import { Actions, Button } from './page.tsx';
import { StoreForm } from './store-form.tsx';
import { UserError } from './task.tsx';

interface StoredBackupsProps {
  readonly onChosen: (backup: StoredBackup) => unknown;
  readonly onCancel: () => void;
}

export function StoredBackups({ onChosen, onCancel }: StoredBackupsProps) {
  const [found, setFound] = useState<readonly StoredBackup[]>();
  const strings = texts.store;
  if (found === undefined) {
    return (
      <StoreForm
        action={strings.find}
        onCancel={onCancel}
        onChosen={async (store) => {
          const all = await backupsIn(store);
          if (all.length === 0) throw new UserError(strings.none);
          setFound(all);
        }}
      />
    );
  }
  return (
    <Actions>
      <h2>{strings.choose}</h2>
      {found.map((backup) => (
        <Button key={backup.name} onClick={() => onChosen(backup)}>
          {strings.backup(backup.timeMs, backup.bytes)}
        </Button>
      ))}
      <Button kind="quiet" onClick={() => setFound(undefined)}>
        {texts.back}
      </Button>
    </Actions>
  );
}
