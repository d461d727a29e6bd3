/** Provides the context that every page has once the user is signed in. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { AccountState, BackupAccount } from '#client';
import type { AccountDetails } from '../details.ts';
import type { Session } from '../session.ts';

/** A page of the app, as it appears after # in the address. */
export type Place =
  | 'overview'
  | 'anew'
  | 'ask-contacts'
  | 'back-up'
  | 'lost-device'
  | 'restore'
  | 'account'
  | `change/${string}`;

export interface AppState {
  readonly session: Session;
  readonly account: BackupAccount;
  readonly state: AccountState;
  readonly details: AccountDetails;
  /** Refreshes the state, and reads the details again. */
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
