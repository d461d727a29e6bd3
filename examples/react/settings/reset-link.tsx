/** The link with which a person continues a reset in another browser, or after this one has forgotten it. */
import { useState } from 'react';

const PREFIX = '#reset=';

/** Returns the handle of a reset if the address has one. It is a secret, so this removes it from the address. */
export function takeHandle(): string | undefined {
  if (!location.hash.startsWith(PREFIX)) return undefined;
  const handle = location.hash.slice(PREFIX.length);
  history.replaceState(history.state, '', location.pathname + location.search);
  return handle;
}

export function ResetLink({ handle }: { handle: string }) {
  const link = new URL(PREFIX + handle, location.href).href;
  const [note, setNote] = useState('');
  const copy = () =>
    navigator.clipboard.writeText(link).then(
      () => setNote('Copied.'),
      () => setNote('Select the link, and copy it yourself.'),
    );
  return (
    <section>
      <div className="row">
        <label>
          Link to your reset
          <input readOnly value={link} onFocus={({ target }) => target.select()} />
        </label>
        <button type="button" onClick={copy}>
          Copy
        </button>
      </div>
      <p className="hint" aria-live="polite">
        {note} Keep this link secret and safe, in case this browser forgets your reset.
      </p>
    </section>
  );
}
