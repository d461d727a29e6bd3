/** What every page of a person who is signed in has at hand. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { AccountState, BackupAccount } from '#client';
import type { AccountDetails } from '../details.ts';
import type { Session } from '../session.ts';

/** What follows # in the page's address. */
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
