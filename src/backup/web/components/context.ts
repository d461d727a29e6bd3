/** What every page of a person who is signed in has at hand. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Account } from '../account.ts';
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
  readonly account: Account;
  /** Reloads the account's status. */
  reload(): Promise<void>;
  go(place: Place): void;
}

export const AppContext = createContext<AppState | undefined>(undefined);

export function useApp(): AppState {
  const here = useContext(AppContext);
  if (here === undefined) throw new Error('a page outside of the app');
  return here;
}
