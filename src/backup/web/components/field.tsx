/** A label, a hint, a control and what is wrong with it, tied together for screen readers. */
import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { texts } from '../texts.ts';

export interface FieldProps {
  readonly label: string;
  readonly hint?: string | undefined;
  readonly error?: string | undefined;
  readonly value: string;
  readonly onType: (value: string) => void;
  readonly type?: 'text' | 'password';
  /** Makes phones show a numeric keypad. */
  readonly isNumeric?: boolean;
  readonly disabled?: boolean;
  /** What password managers may fill in. It never includes a secret of the vault. */
  readonly autoComplete?: 'url' | 'username' | 'current-password';
  /** Toggles to show beside the label. */
  readonly children?: ComponentChildren;
}

export function Field(props: FieldProps) {
  const { label, hint, error, value, onType, type = 'text', isNumeric, autoComplete = 'off' } = props;
  const id = useId();
  return (
    <div class="field">
      <div class="caption">
        <label for={id}>{label}</label>
        {props.children}
      </div>
      <input
        id={id}
        value={value}
        onInput={({ currentTarget }) => onType(currentTarget.value)}
        inputMode={isNumeric ? 'numeric' : 'text'}
        autoComplete={autoComplete}
        autoCapitalize="none"
        spellcheck={false}
        {...describedBy({ id, error, hint })}
        {...(type === 'text' ? { type } : { type })}
        disabled={props.disabled ?? false}
        required
      />
      <About id={id} error={error} hint={hint} />
    </div>
  );
}

/** What is said below the control with this id. */
type AboutProps = Pick<FieldProps, 'error' | 'hint'> & { readonly id: string };

/** Returns the attributes that tie a control to its `About`. */
export const describedBy = ({ id, error, hint }: AboutProps) => ({
  ...((error || hint) && { 'aria-describedby': `${id}-about` }),
  ...(error && { 'aria-invalid': true }),
});

export function About({ id, error, hint }: AboutProps) {
  if (error) {
    return (
      <p class="error" id={`${id}-about`} role="alert" key="error">
        {error}
      </p>
    );
  }
  return hint ? (
    <p class="hint" id={`${id}-about`}>
      {hint}
    </p>
  ) : null;
}

/** A field that nobody reads over a shoulder, unless the person wants to see it. */
export function SecretField({ children, ...props }: Omit<FieldProps, 'type'>) {
  const [shown, setShown] = useState(false);
  return (
    <Field {...props} type={shown ? 'text' : 'password'}>
      {children}
      <button type="button" class="quiet" onClick={() => setShown(!shown)}>
        {shown ? texts.hide : texts.show}
      </button>
    </Field>
  );
}

/** Most passcodes are digits, and a keypad has no key that leads to letters. */
export function useKeypad() {
  const [isNumeric, setNumeric] = useState(true);
  const toggle = (
    <button type="button" class="quiet keyboard" onClick={() => setNumeric(!isNumeric)}>
      {isNumeric ? texts.letters : texts.digits}
    </button>
  );
  return { isNumeric, toggle };
}
