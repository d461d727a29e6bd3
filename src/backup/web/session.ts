/**
 * A person who is signed in, and their account. The access token and what belongs to an unfinished sign-in stay in
 * the tab's own storage; the client key, the owner key and unfinished operations, in the browser's database. None of
 * it opens a backup. Backup keys are only in memory, until the person leaves the page that needed them.
 */

import type { Authenticators, BackupAccount, GuardedAction } from '#client';
import { openBackupAccount } from '#client/browser';
import { type BrowserStores, openBrowserStores } from '#client/internal/browser';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { loginJson } from '../device/login/login-json.ts';
import { type Login, needsRefresh, refreshLogin } from '../device/login/openid.ts';
import { recipientOf } from '../format/key.ts';
import { now } from './clock.ts';
import { secretOf } from './files/keys.ts';
import { lastSignOut } from './notes.ts';
import type { Settings } from './settings.ts';
import { profileIn } from './settings.ts';
import { beginSignIn, finishSignIn, type Pending } from './sign-in.ts';
import { texts } from './texts.ts';

const LOGIN = 'login';
const PENDING = 'sign-in';
/** The person's last sign-out in this browser before the tab signed in. Another value means that they signed out since. */
const LAST_SIGN_OUT = 'last-sign-out';

/** How one call uses passkeys. */
interface PasskeyUse {
  /** The domain of the account's passkeys. An app may have made them for a parent of this page's. */
  readonly relyingParty?: string | undefined;
  readonly authenticators?: Authenticators;
}

class SignedOut extends Error {}

/** Whether an error means that the person must sign in again. */
export const isSignedOut = (error: unknown): boolean =>
  error instanceof SignedOut || (error instanceof Error && isSignedOut(error.cause));

/** Sends the browser to the provider. */
export async function signIn(settings: Settings): Promise<void> {
  const { clientKeyPair } = await stores();
  const { to, pending } = await beginSignIn(settings, await clientKeyPair(), pageUrl()).catch(providerIsAway);
  // The provider sends people back to the page's address alone.
  saveInTab(PENDING, { ...pending, place: location.hash });
  location.assign(to);
}

/**
 * Continues a sign-in that comes back, or with the one of this tab.
 * @returns undefined if nobody is signed in
 */
export async function resume(settings: Settings): Promise<Session | undefined> {
  const { clientKeyPair } = await stores();
  const pending = loadFromTab<Pending & { readonly place: string }>(PENDING);
  const back = new URL(location.href);
  sessionStorage.removeItem(PENDING);
  if (pending !== undefined && back.searchParams.has('state')) {
    // A reload must not show the provider the same code again.
    history.replaceState(undefined, '', `${pageUrl()}${pending.place}`);
    const login = await finishSignIn(settings, await clientKeyPair(), pending, back).catch(providerIsAway);
    saveLogin(login);
    saveInTab(LAST_SIGN_OUT, lastSignOut.read(login) ?? '');
  }
  const login = loadLogin();
  if (login?.subject === undefined) return undefined;
  if (hasSignedOutSince(login)) {
    sessionStorage.clear();
    return undefined;
  }
  followSignOut(login);
  return new Session(settings, login, login.subject, await clientKeyPair());
}

export const isSignedIn = (): boolean => loadLogin() !== undefined;

const hasSignedOutSince = (login: Login): boolean =>
  (lastSignOut.read(login) ?? '') !== (loadFromTab(LAST_SIGN_OUT) ?? '');

/** Reloads the page when another tab signs out, which drops all keys from memory. */
function followSignOut(login: Login): void {
  const check = () => {
    // A tab that signs out itself has no login any more, and is on its way to the provider.
    if (!isSignedIn() || !hasSignedOutSince(login)) return;
    sessionStorage.clear();
    location.reload();
  };
  // A page that the browser has put to sleep misses `storage`.
  for (const event of ['storage', 'focus']) window.addEventListener(event, check);
  // The Back button can bring a page back with its memory, also after a sign-out.
  window.addEventListener('pageshow', () => hasSignedOutSince(login) && location.reload());
}

export class Session {
  readonly settings: Settings;
  readonly account: BackupAccount;
  /** Has the person unlock again. It returns false if they decline. */
  askToUnlock: (() => Promise<boolean>) | undefined;
  readonly #key: CryptoKeyPair;
  #passkeyUse: PasskeyUse = {};
  #login: Login;
  #refreshing: Promise<Login | undefined> | undefined;

  constructor(settings: Settings, login: Login, subject: string, key: CryptoKeyPair) {
    this.settings = settings;
    this.#login = login;
    this.#key = key;
    const passkeys = () => {
      const { relyingParty: id = location.hostname, authenticators } = this.#passkeyUse;
      const user = { name: login.name, displayName: login.name };
      return { relyingParty: { id, name: texts.brand }, user, ...(authenticators && { authenticators }) };
    };
    this.account = openBackupAccount({
      profile: profileIn(settings),
      userId: subject,
      about: [login.name],
      login: ({ refused }) => this.#accessToken(refused),
      keep: 'owner-key',
      recipientOf: (key) => recipientOf(secretOf(key)),
      verifyPerson: ({ action }) => this.#verifyPerson(action),
      get passkeys() {
        return passkeys();
      },
      fetch: this.#fetch,
      clock: now,
    });
  }

  #verifyPerson(action: GuardedAction): boolean | Promise<boolean> {
    // A person who makes a new key has nothing to unlock with, and the page keeps no earlier key that they could use.
    if (action === 'turnOn' || action === 'finishReset') return true;
    // Without a method, no unlock is possible, and this tab may have the only copy of the key.
    if (this.account.state.methods.length === 0) return true;
    return this.askToUnlock?.() ?? false;
  }

  /** The user's display name. */
  get name(): string {
    return this.#login.name;
  }

  withPasskeys<T>(use: PasskeyUse, call: () => Promise<T>): Promise<T> {
    // An unlock that verifies the person runs inside another call.
    const outer = this.#passkeyUse;
    this.#passkeyUse = use;
    return call().finally(() => {
      this.#passkeyUse = outer;
    });
  }

  /**
   * Signs out in all tabs, and at the provider. The browser forgets the owner key too, unless the person has begun something
   * that only this browser can finish.
   */
  async signOut(): Promise<void> {
    const isUnfinished = this.account.state.alerts.some(
      (alert) => alert.kind === 'unfinished-rotation' || (alert.kind === 'pending-change' && alert.isOwn),
    );
    const forget = async () => {
      if (isUnfinished || (await this.account.ownerKeys()).some(({ hasSealedKey }) => hasSealedKey)) return;
      await this.account.signOut({ accept: ['keys-on-device'] });
    };
    const tellOtherTabs = async () => lastSignOut.save(this, crypto.randomUUID());
    const { endAt } = this.#login;
    // A storage that fails must not keep the person signed in.
    await forget().catch(() => undefined);
    sessionStorage.clear();
    await tellOtherTabs().catch(() => undefined);
    if (endAt === undefined) location.reload();
    else location.assign(endAt);
  }

  async #accessToken(refused: string | undefined): Promise<string> {
    if (refused !== this.#login.accessToken && !needsRefresh(this.#login)) return this.#login.accessToken;
    // One renewal for all fleets: a provider may end a login whose refresh token comes twice.
    this.#refreshing ??= refreshLogin(this.settings, this.#key, this.#login);
    const login = await this.#refreshing.catch(providerIsAway).finally(() => {
      this.#refreshing = undefined;
    });
    if (login === undefined) {
      sessionStorage.removeItem(LOGIN);
      throw new SignedOut();
    }
    this.#login = login;
    saveLogin(login);
    return login.accessToken;
  }

  readonly #fetch = (url: string, init: RequestInit): Promise<Response> => {
    const { relay } = this.settings;
    if (relay === undefined) return fetch(url, init);
    const { host, pathname, search } = new URL(url);
    return fetch(`${relay}${host}${pathname}${search}`, init);
  };
}

/** `fetch` throws a TypeError if it gets no answer. The account shows that as an outage. */
function providerIsAway(error: unknown): never {
  if (error instanceof TypeError) fail('account-service-away', error.message, {}, error);
  throw error;
}

const stores = (): Promise<BrowserStores> => openBrowserStores('holdfast');
const pageUrl = (): string => new URL('.', location.href).href;
const saveInTab = (name: string, value: unknown): void => sessionStorage.setItem(name, JSON.stringify(value));

function loadFromTab<T>(name: string): T | undefined {
  const text = sessionStorage.getItem(name);
  return text === null ? undefined : (JSON.parse(text) as T);
}

const saveLogin = (login: Login): void => saveInTab(LOGIN, v.encode(loginJson, login));
const loadLogin = (): Login | undefined => v.parse(v.optional(loginJson), loadFromTab(LOGIN));
