/** Provides the context that every page has once the user is signed in. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { BackupAccount } from '#client';
import type { Session } from '../session.ts';
import type { AccountView } from '../use-account.ts';

/** A page of the app, as it appears after # in the address. */
export type Place =
  | 'overview'
  | 'anew'
  | 'ask-contacts'
  | 'back-up'
  | 'lost-device'
  | 'reminder'
  | 'restore'
  | 'account'
  | `change/${string}`;

export interface AppState extends AccountView {
  readonly session: Session;
  readonly account: BackupAccount;
  /** Refreshes the state. If the login has ended, the person must sign in again. */
  reload(): Promise<void>;
  go(place: Place): void;
  /** Shows a message above the page, until the person leaves that. */
  announce(message: string): void;
}

export const AppContext = createContext<AppState | undefined>(undefined);

export function useApp(): AppState {
  const here = useContext(AppContext);
  if (here === undefined) throw new Error('a page outside of the app');
  return here;
}
