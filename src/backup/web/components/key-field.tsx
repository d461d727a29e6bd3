/** The field for a printed key. It shows all 64 characters, in the lines and groups of the sheet. */
import { useId } from 'preact/hooks';
import { texts } from '../texts.ts';
import { About, describedBy, type FieldProps } from './field.tsx';

const SEPARATORS = /[\s-]/g;

const inGroups = (typed: string): string => typed.replace(SEPARATORS, '').replace(/.{4}(?=.)/gu, '$& ');

/** Puts the spaces between the groups, and keeps the caret behind the same character. */
function regroup(area: HTMLTextAreaElement): void {
  const caret = inGroups(area.value.slice(0, area.selectionStart)).length;
  area.value = inGroups(area.value);
  area.setSelectionRange(caret, caret);
}

function submitOnEnter(event: InputEvent & { readonly currentTarget: HTMLTextAreaElement }): void {
  if (event.inputType !== 'insertLineBreak') return;
  event.preventDefault();
  // People also press it at the end of each line of the sheet.
  const { value, form } = event.currentTarget;
  if (value.replace(SEPARATORS, '').length >= 64) form?.requestSubmit();
}

export function KeyField(props: Pick<FieldProps, 'error' | 'value' | 'onType' | 'disabled'>) {
  const { error, value, onType, disabled = false } = props;
  const id = useId();
  const about = { id, error, hint: texts.open.keyHint };
  return (
    <div class="field">
      <div class="caption">
        <label for={id}>{texts.open.label.key}</label>
      </div>
      <textarea
        id={id}
        class="key-field"
        rows={4}
        value={value}
        onInput={({ currentTarget, isComposing }) => {
          // A phone's keyboard loses its place if the text changes while it composes a word.
          if (!isComposing) regroup(currentTarget);
          onType(currentTarget.value);
        }}
        onBeforeInput={submitOnEnter}
        autoComplete="off"
        autoCapitalize="none"
        spellcheck={false}
        {...describedBy(about)}
        disabled={disabled}
        required
      />
      <About {...about} />
    </div>
  );
}
