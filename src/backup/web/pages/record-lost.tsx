/** For an account whose passcode the nodes cannot open now. Another recovery method can still cancel a request. */
import { useApp } from '../components/context.ts';
import { Page } from '../components/page.tsx';
import { PendingRequests } from '../components/pending-requests.tsx';
import { texts } from '../texts.ts';

export function RecordLost() {
  const { account } = useApp();
  return (
    <Page title={texts.overview.recordLost} lead={texts.failed.recordLost} icon="alert" tone="bad">
      <PendingRequests changes={account.status.waiting} />
    </Page>
  );
}
