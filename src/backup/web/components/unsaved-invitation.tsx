/** Warns of a contact's code that was shown and never stored, however the person left its screen. */
import { useState } from 'preact/hooks';
import { unsavedContact } from '../notes.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { Button, Notice } from './page.tsx';

export function UnsavedInvitation() {
  const { session } = useApp();
  const [name, setName] = useState(() => unsavedContact.read(session));
  if (name === undefined) return null;
  const dismiss = () => {
    unsavedContact.clear(session);
    setName(undefined);
  };
  return (
    <Notice tone="warn">
      <p>{texts.contacts.unsaved(name)}</p>
      <Button onClick={dismiss}>{texts.contacts.understood}</Button>
    </Notice>
  );
}
