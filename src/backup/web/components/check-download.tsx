/** The page after a download has begun. A browser does not tell a page whether it has saved or blocked one. */
import type { ComponentChildren } from 'preact';
import type { Download } from '../files/downloads.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { Actions, Button, Page } from './page.tsx';

const strings = texts.download;

interface CheckDownloadProps {
  readonly download: Download;
  /** What to do with the file. */
  readonly advice: string;
  readonly onFound?: () => void;
  readonly children?: ComponentChildren;
}

export function CheckDownload({ download, advice, onFound, children }: CheckDownloadProps) {
  const { go } = useApp();
  const found = () => {
    onFound?.();
    go('overview');
  };
  return (
    <Page title={strings.title} lead={strings.lead} icon="down">
      <section class="card">
        <strong class="file-name">{download.name}</strong>
        <p>{advice}</p>
      </section>
      {children}
      <Actions>
        <Button kind="primary" onClick={found}>
          {strings.found}
        </Button>
        <Button onClick={download.start}>{strings.again}</Button>
      </Actions>
    </Page>
  );
}
