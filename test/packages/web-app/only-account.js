/** An app that uses only the account. */
import { openAccount } from './account.js';

globalThis.openAccount = openAccount;
