/** The page with the notes and their photos. */
import type { BackupsState } from '@holdfast/client/history';
import { useEffect, useState } from 'react';
import type { Photos } from './photos.ts';
import type { Note, Session } from './session.ts';

export function Notes({ session, notes, state }: { session: Session; notes: Note[]; state: BackupsState }) {
  const [text, setText] = useState('');

  async function add(data: FormData) {
    try {
      await session.addNote(text, data.get('photo') as File);
      setText('');
    } catch (error) {
      alert(`The note is not saved. ${error}`);
    }
  }

  return (
    // A restore would overwrite an edit while it replaces the database.
    <fieldset disabled={state.restoring === 'database'}>
      <h1>Notes of {session.user}</h1>
      <form action={add}>
        <label>
          New note
          <textarea rows={3} value={text} onChange={({ target }) => setText(target.value)} required />
        </label>
        <div className="row">
          <label>
            Photo
            <input name="photo" type="file" accept="image/*" />
          </label>
          <button type="submit">Add</button>
        </div>
      </form>
      {notes.map((note) => (
        <article key={note.id}>
          {note.photo && <Photo photos={session.photos} name={note.photo} isBusy={state.isBusy} />}
          <p>{note.text}</p>
          <button
            type="button"
            className="destructive"
            onClick={() => confirm('Delete this note?') && session.deleteNote(note)}
          >
            Delete
          </button>
        </article>
      ))}
    </fieldset>
  );
}

function Photo({ photos, name, isBusy }: { photos: Photos; name: string; isBusy: boolean }) {
  const [url, setUrl] = useState<string>();
  // biome-ignore lint/correctness/useExhaustiveDependencies: a missing file may arrive while `Backups` is busy
  useEffect(() => {
    if (url === undefined) void photos.read(name).then((file) => file && setUrl(URL.createObjectURL(file)));
  }, [photos, name, url, isBusy]);
  useEffect(() => () => URL.revokeObjectURL(url ?? ''), [url]);
  return url && <img src={url} alt="Attached to this note" />;
}
