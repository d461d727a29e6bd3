/** The forms of the backup settings. They only collect what the person enters. */
import {
  type AccountState,
  type BackupAccount,
  type ExtraMethod,
  type FirstMethod,
  printedKeyOf,
  type UnlockMethod,
} from '@holdfast/client';
import encodeQR from 'qr';
import { useState } from 'react';

export function SecretForm({
  label,
  action,
  isPasscode = false,
  onEntered,
}: {
  label: string;
  action: string;
  /** A passcode is hidden unless the person asks to see it. */
  isPasscode?: boolean;
  onEntered: (typed: string) => unknown;
}) {
  const [isShown, show] = useState(!isPasscode);
  return (
    <form action={(data) => void onEntered(String(data.get('secret')))}>
      <div className="row">
        <label>
          {label}
          <input
            name="secret"
            type={isShown ? 'text' : 'password'}
            autoComplete="off"
            autoCapitalize="off"
            autoCorrect="off"
            spellCheck={false}
            required
          />
        </label>
        {isPasscode && (
          <button type="button" onClick={() => show(!isShown)}>
            {isShown ? 'Hide' : 'Show'}
          </button>
        )}
        <button type="submit">{action}</button>
      </div>
    </form>
  );
}

/** Shows a new key, and has the person type it back. */
export function NewPrintedKey({
  account,
  onChosen,
}: {
  account: BackupAccount;
  onChosen: (key: { printedKey: string }) => unknown;
}) {
  const [key] = useState(() => account.newPrintedKey());
  return (
    <>
      <p>Write this key down, and keep it safe. You need it to open your backups on another device.</p>
      <code>{key}</code>
      <SecretForm
        label="Type the key from your copy"
        action="Save"
        onEntered={(printedKey) => onChosen({ printedKey })}
      />
    </>
  );
}

/** Asks for a new passcode, and shows the recovery code that is saved with it. */
export function PasscodeAndCode({
  account,
  onChosen,
}: {
  account: BackupAccount;
  onChosen: (methods: { passcode: string; recoveryCode: string }) => unknown;
}) {
  const [recoveryCode] = useState(() => account.newRecoveryCode());
  return (
    <>
      <p>First write this recovery code down. It opens your backups if you forget your passcode.</p>
      <code>{recoveryCode}</code>
      <SecretForm
        label="New passcode"
        isPasscode
        action="Save"
        onEntered={(passcode) => onChosen({ passcode, recoveryCode })}
      />
    </>
  );
}

/** Lets the person choose a method before it shows a code, because each code that they see must work. */
export function ChooseMethod({
  account,
  onChosen,
  onPasscode,
  offersCode = true,
}: {
  account: BackupAccount;
  onChosen: (method: ExtraMethod) => unknown;
  /** Without it, no passcode is offered. */
  onPasscode?: (methods: FirstMethod) => unknown;
  offersCode?: boolean;
}) {
  const [wantsPasscode, setWantsPasscode] = useState(false);
  const [recoveryCode, setCode] = useState<string>();
  if (wantsPasscode && onPasscode) return <PasscodeAndCode account={account} onChosen={onPasscode} />;
  if (recoveryCode !== undefined)
    return (
      <section>
        <p>Write this recovery code down, and keep it safe.</p>
        <code>{recoveryCode}</code>
        <button type="button" className="primary" onClick={() => onChosen({ recoveryCode })}>
          I have saved it
        </button>
      </section>
    );
  return (
    <section>
      <p>How do you want to unlock your backups on another device?</p>
      {onPasscode && (
        <button type="button" className="primary" onClick={() => setWantsPasscode(true)}>
          Choose a passcode
        </button>
      )}
      <button
        type="button"
        onClick={() => onChosen({ passkeyName: `Passkey of ${new Date().toLocaleString()}` })}
      >
        Create a passkey
      </button>
      {offersCode && (
        <button type="button" onClick={() => setCode(account.newRecoveryCode())}>
          Create a recovery code
        </button>
      )}
    </section>
  );
}

export function Unlock({
  state,
  onEntered,
}: {
  state: AccountState;
  onEntered: (method: UnlockMethod) => unknown;
}) {
  const { methods, guessesLeft, retryAtMs } = state;
  const has = (kind: string) => methods.some((method) => method.kind === kind);
  return (
    <>
      {has('passcode') && (
        <>
          <SecretForm
            label="Passcode"
            isPasscode
            action="Unlock"
            onEntered={(passcode) => onEntered({ passcode })}
          />
          <p className="hint">
            Guesses left: {guessesLeft}. {retryAtMs && `Next guess: ${new Date(retryAtMs).toLocaleString()}.`}
          </p>
        </>
      )}
      {has('passkey') && (
        <button type="button" onClick={() => onEntered({ passkey: true })}>
          Use a passkey
        </button>
      )}
      {has('recovery-code') && (
        <SecretForm
          label="Recovery code"
          action="Use the code"
          onEntered={(recoveryCode) => onEntered({ recoveryCode })}
        />
      )}
      <SecretForm label="Printed key" action="Use the key" onEntered={(key) => onEntered({ key })} />
    </>
  );
}

export function ShowKey({ account }: { account: BackupAccount }) {
  const [key, setKey] = useState<string>();
  if (key === undefined)
    return (
      <button
        type="button"
        onClick={() => account.exportKey().then((found) => setKey(found && printedKeyOf(found)))}
      >
        Show my key
      </button>
    );
  return (
    <figure>
      <button type="button" onClick={() => setKey(undefined)}>
        Hide my key
      </button>
      <img
        className="qr"
        alt="Your key as a QR code"
        src={`data:image/svg+xml,${encodeURIComponent(encodeQR(key, 'svg'))}`}
      />
      <code>{key}</code>
      <figcaption>
        Anybody with this key can open your backups, even without our service. Print it again after you have
        reported a lost device.
      </figcaption>
    </figure>
  );
}
