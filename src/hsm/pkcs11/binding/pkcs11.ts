/**
 * PKCS#11 (OASIS, v2.40 and v3.0): loads a module and opens its sessions (session.ts), through pkcs11js.
 * A hook can observe every call, and crash tests use it to stop the process between two calls.
 * Every error of the HSM becomes a `HsmError` with its return value.
 *
 * Calls block, perhaps for ever. So they belong in a process that can be killed (isolation/module-process.ts).
 */
import { fail, type Secret } from '#protocol/base';
import { watched } from '../isolation/call-watch.ts';
import { adviceOnLibraries, Library } from '../library.ts';
import { requireTokenFiles } from '../softhsm/softhsm-access.ts';
import { type Handle, P11, type TokenInfo } from './constants.ts';
import { answerOf, HsmError, isVague } from './failure.ts';
import { Session } from './session.ts';

export {
  type Handle,
  type KeyPair,
  type Mechanism,
  P11,
  type Template,
  type TokenInfo,
} from './constants.ts';
export { HsmError, Session };

export const SESSION_FLAGS = P11.CKF_SERIAL_SESSION | P11.CKF_RW_SESSION;
export const WRONG_PIN_FLAGS =
  P11.CKF_USER_PIN_COUNT_LOW | P11.CKF_USER_PIN_FINAL_TRY | P11.CKF_USER_PIN_LOCKED;

/** A token that was found, and its CK_TOKEN_INFO. */
export interface FoundToken {
  readonly slot: Handle;
  readonly info: TokenInfo;
}

/** Texts of CK_TOKEN_INFO are padded with blanks. Some HSMs pad them with zeros. */
export const unpadded = (text: string): string => text.replace(/[\0 ]+$/, '');

/** Returns the token's model, or its vendor if it states none, because a fleet entry needs a model. */
export const modelOf = ({ model, manufacturerID }: TokenInfo): string =>
  unpadded(model) || unpadded(manufacturerID) || 'unknown';

/**
 * Called before each PKCS#11 call with its name and parameters: templates and mechanisms, but never a PIN or
 * a value.
 */
export type CallHook = (call: string, given: () => string) => void;

/**
 * A loaded module. All threads of a process share the loaded library, and each has its own `Module` and
 * sessions.
 */
export class Module {
  readonly #library: Library;
  readonly #hook: CallHook | undefined;
  readonly isSoftHsm: boolean;

  constructor(path: string, initString?: string, hook?: CallHook) {
    this.#hook = hook;
    this.isSoftHsm = /softhsm[^/]*$/.test(path);
    this.#library = new Library();
    try {
      watched('C_GetFunctionList', () => this.#library.load(path));
    } catch (cause) {
      // Put the cause into the message, because causes do not reach the process that prints the error.
      fail('configuration', `the PKCS#11 module does not load: ${(cause as Error).message}`, {
        module: path,
      });
    }
    const flags = P11.CKF_OS_LOCKING_OK;
    const options = initString === undefined ? { flags } : { flags, libraryParameters: initString };
    // Another thread may have initialised the module. The standard returns an error then, which is
    // harmless.
    try {
      this.tolerate([P11.CKR_CRYPTOKI_ALREADY_INITIALIZED], 'C_Initialize', (library) =>
        library.C_Initialize(options),
      );
    } catch (error) {
      if (!(error instanceof HsmError)) throw error;
      if (this.isSoftHsm) requireTokenFiles(process.env);
      if (this.isSoftHsm && !process.env['SOFTHSM2_CONF'])
        fail(
          'token-unavailable',
          'SoftHSM cannot read its token folder, and SOFTHSM2_CONF is not set',
          { answer: error.message },
          error,
        );
      if (error.returned !== P11.CKR_ARGUMENTS_BAD) {
        const advice = adviceOnLibraries();
        if (advice === undefined) throw error;
        fail('token-unavailable', `${error.message}. ${advice}`, answerOf(error), error);
      }
      const missing =
        initString === undefined
          ? 'the PKCS#11 module wants an initialisation string'
          : 'the PKCS#11 module refuses its initialisation string';
      fail(
        'configuration',
        `${missing}: see its manual (initString, --init-string)`,
        { module: path, answer: error.message },
        error,
      );
    }
  }

  call<T>(
    name: string,
    run: (library: Library) => T,
    given: () => string = () => '',
    role?: () => string,
  ): T {
    this.#hook?.(name, given);
    const beganMs = performance.now();
    try {
      return watched(name, () => run(this.#library));
    } catch (cause) {
      throw new HsmError(name, cause, role?.(), performance.now() - beganMs);
    }
  }

  tolerate(returned: readonly number[], name: string, run: (library: Library) => void): void {
    try {
      this.call(name, run);
    } catch (error) {
      if (!(error instanceof HsmError && returned.includes(error.returned))) throw error;
    }
  }

  /**
   * Finalizes the module for every thread of the process. This is needed to reconnect to an HSM that went
   * away: SoftHSM never retries what it failed to read once, and many network HSMs need it too.
   */
  finalize(): void {
    this.tolerate([P11.CKR_CRYPTOKI_NOT_INITIALIZED], 'C_Finalize', (library) => library.C_Finalize());
  }

  /** Returns the library's own description. */
  describe(): string {
    const { manufacturerID, libraryDescription, libraryVersion } = this.call('C_GetInfo', (library) =>
      library.C_GetInfo(),
    );
    return `${unpadded(manufacturerID)}, ${unpadded(libraryDescription)}, ${libraryVersion.major}.${libraryVersion.minor}`;
  }

  /**
   * Returns the tokens of all slots (find.ts chooses one). A slot that cannot be read, such as a reader with
   * somebody else's card, does not hide the other slots.
   */
  readSlots(): { tokens: FoundToken[]; unreadable: HsmError[] } {
    const tokens: FoundToken[] = [];
    const unreadable: HsmError[] = [];
    for (const slot of this.call('C_GetSlotList', (library) => library.C_GetSlotList(true))) {
      try {
        tokens.push({ slot, info: this.tokenInfo(slot) });
      } catch (error) {
        if (!(error instanceof HsmError)) throw error;
        unreadable.push(error);
      }
    }
    return { tokens, unreadable };
  }

  tokenInfo(slot: Handle): TokenInfo {
    const role = (): string => `the token in slot ${slot.readUInt32LE(0)}`;
    return this.call('C_GetTokenInfo', (library) => library.C_GetTokenInfo(slot), undefined, role);
  }

  mechanisms(slot: Handle): ReadonlySet<number> {
    return new Set(this.call('C_GetMechanismList', (library) => library.C_GetMechanismList(slot)));
  }

  /** Ends all sessions of this process with the token, and its login. */
  closeSessions(slot: Handle): void {
    this.call('C_CloseAllSessions', (library) => library.C_CloseAllSessions(slot));
  }

  /** @throws `pin-refused` before trying the PIN, if a wrong one would lock the token (requireTries) */
  openForLogin({ slot, info }: FoundToken): Session {
    requireTries(info);
    const handle = this.call(
      'C_OpenSession',
      (library) => library.C_OpenSession(slot, SESSION_FLAGS),
      () => 'read-write',
    );
    return new Session(this, handle);
  }

  /**
   * @throws `pin-refused` if the return code is vendor-defined or generic, and the token's flags show a newly
   *   counted wrong PIN
   */
  logIn(token: FoundToken, { handle }: Session, pin: Secret<string>): void {
    try {
      this.tolerate([P11.CKR_USER_ALREADY_LOGGED_IN], 'C_Login', (library) =>
        library.C_Login(handle, P11.CKU_USER, pin.reveal()),
      );
    } catch (error) {
      if (error instanceof HsmError && isVague(error) && this.#hasCountedWrongPin(token))
        fail('pin-refused', 'the token refused its PIN', answerOf(error), error);
      throw error;
    }
  }

  #hasCountedWrongPin({ slot, info: before }: FoundToken): boolean {
    try {
      const { flags } = this.tokenInfo(slot);
      return (flags & ~before.flags & WRONG_PIN_FLAGS) !== 0;
    } catch {
      // The HSM is out of reach, which also explains the failed login.
      return false;
    }
  }

  /** Opens a session and logs in. @throws as `openForLogin` */
  openSession(token: FoundToken, pin: Secret<string>): Session {
    const session = this.openForLogin(token);
    try {
      this.logIn(token, session, pin);
    } catch (error) {
      // Close the session. If it stayed open, it would keep the next login alive after that login's own
      // session ended.
      try {
        session.close();
      } catch {
        // Report the error of C_Login instead, so that the caller can recognise a refused PIN.
      }
      throw error;
    }
    return session;
  }
}

/**
 * Refuses to log in if the next wrong PIN would lock the token permanently (flags of CK_TOKEN_INFO; PKCS#11 v2.40,
 * section 3.2). A service that restarts in a loop must not use up the last try. A person who knows the PIN logs in
 * instead.
 */
export function requireTries({ label, flags }: TokenInfo): void {
  const token = unpadded(label);
  if ((flags & P11.CKF_USER_PIN_LOCKED) !== 0)
    fail(
      'pin-refused',
      'the token has locked its PIN after wrong ones, and nothing was tried: its security officer sets a new one, if the HSM allows that',
      {
        token,
      },
    );
  if ((flags & P11.CKF_USER_PIN_FINAL_TRY) !== 0)
    fail(
      'pin-refused',
      "one more wrong PIN would lock the token, and nothing was tried: log in once with the right one, using the vendor's tool, then start again",
      { token },
    );
}
