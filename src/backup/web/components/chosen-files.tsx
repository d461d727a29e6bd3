/** Lists the files and empty folders that a backup will have. */
import { useState } from 'preact/hooks';
import type { ChosenFile } from '../files/chosen.ts';
import { texts } from '../texts.ts';
import { Button } from './page.tsx';

/** More would push the buttons off a phone's screen. */
const SHOWN_AT_FIRST = 5;

export function ChosenFiles({ files }: { readonly files: readonly ChosenFile[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? files : files.slice(0, SHOWN_AT_FIRST);
  return (
    <section class="card">
      <ul class="plain small">
        {shown.map(({ path, file }) => (
          <li key={path} class="file-name">
            {file ? path : `${path}/`}
          </li>
        ))}
      </ul>
      {shown.length < files.length && (
        <Button kind="quiet" onClick={() => setShowsAll(true)}>
          {texts.backUp.all(files.length)}
        </Button>
      )}
    </section>
  );
}
