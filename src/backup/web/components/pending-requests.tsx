/** What somebody has requested without the key, with the button that cancels it. */
import { groupChanges, type PendingChange } from '#client';
import { now } from '../clock.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { Button, Notice } from './page.tsx';

export function PendingRequests({ changes }: { readonly changes: readonly PendingChange[] }) {
  const { go } = useApp();
  if (changes.length === 0) return null;
  return (
    <Notice tone="bad">
      {groupChanges(changes).map((request) => (
        <p key={request.changes[0]?.digest}>{texts.overview.announced(request, now())}</p>
      ))}
      <Button onClick={() => go('change/object')}>{texts.change.object.action}</Button>
    </Notice>
  );
}
