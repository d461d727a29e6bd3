/** The link that finishes a reset in any browser. Safari clears a site's storage after a week, which is the usual wait. */
import { useState } from 'preact/hooks';
import { texts } from '../texts.ts';
import { Button } from './page.tsx';

/** The handle is in the fragment, which browsers send to no server. */
const PLACE = '#anew/';

export const resetHandleIn = (hash: string): string | undefined =>
  hash.startsWith(PLACE) ? hash.slice(PLACE.length) : undefined;

export function ResetLink({ handle }: { readonly handle: string }) {
  const [isCopied, setCopied] = useState(false);
  const link = location.origin + location.pathname + PLACE + handle;
  return (
    <>
      <p>
        <a href={link}>{texts.anew.link}</a> {texts.anew.keepLink}
      </p>
      <Button onClick={() => navigator.clipboard.writeText(link).then(() => setCopied(true))}>
        {isCopied ? texts.protect.code.copied : texts.anew.copyLink}
      </Button>
    </>
  );
}
