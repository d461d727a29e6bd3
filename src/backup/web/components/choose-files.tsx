/** Fields for files and for a folder, as buttons; or files are dropped on them. */
import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { type ChosenFile, chosenFrom, chosenFromDrop, chosenFromFolder } from '../files/chosen.ts';

interface PickProps {
  readonly label: string;
  readonly primary?: boolean;
  readonly folder?: boolean;
  readonly multiple?: boolean;
  /**
   * Called with the files that the user has chosen.
   * @param lacksEmptyFolders a field for a folder lists only files
   */
  readonly onChosen: (files: readonly ChosenFile[], lacksEmptyFolders: boolean) => void;
}

/** A field that looks like a button, and has its name. */
export function FilePicker({
  label,
  primary = false,
  folder = false,
  multiple = false,
  onChosen,
}: PickProps) {
  const id = useId();
  // Chromium's picker shows empty folders, but refuses some places, such as all of Documents. It reports
  // that like a cancellation. So the next click uses the field.
  const [usesPicker, setUsesPicker] = useState(folder);
  const click = (event: Event) => {
    if (!usesPicker || window.showDirectoryPicker === undefined) return;
    event.preventDefault();
    window
      .showDirectoryPicker({ id: 'holdfast-files', mode: 'read' })
      .then(chosenFromFolder)
      .then(
        (files) => onChosen(files, false),
        () => setUsesPicker(false),
      );
  };
  return (
    <span class="pick">
      <input
        class="unseen"
        type="file"
        id={id}
        multiple={multiple || folder}
        // An attribute of HTML that the types do not know: https://wicg.github.io/entries-api/
        {...(folder && { webkitdirectory: true })}
        onClick={click}
        onChange={({ currentTarget }) => {
          onChosen(chosenFrom(currentTarget.files ?? []), folder);
          // Clear the field, or choosing the same files again would fire no change event.
          currentTarget.value = '';
        }}
      />
      <label for={id} class={primary ? 'button primary' : 'button'}>
        {label}
      </label>
    </span>
  );
}

export function DropZone(props: Pick<PickProps, 'onChosen'> & { readonly children: ComponentChildren }) {
  const [over, setOver] = useState(false);
  const drop = (event: DragEvent) => {
    event.preventDefault();
    setOver(false);
    void chosenFromDrop(event.dataTransfer?.items ?? []).then((files) => props.onChosen(files, false));
  };
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: dropping is a second way; the fields inside work with the keyboard
    <section
      class="card drop"
      data-over={over}
      onDragOver={(event) => {
        event.preventDefault();
        setOver(true);
      }}
      onDragLeave={() => setOver(false)}
      onDrop={drop}
    >
      {props.children}
    </section>
  );
}
