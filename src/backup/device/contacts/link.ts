/**
 * The link that a recovery contact keeps: `PAGE#contact/owner=NAME&date=DAY/CODE`. All of it is after the `#`,
 * so no server gets it. Links of release 0.4 have only the code. The web client runs this file too.
 */
import { formatDate } from '../format.ts';

export interface ContactCard {
  readonly code: string;
  /** The owner's name. It is not authenticated, and only serves as a reminder for the contact. */
  readonly owner?: string;
  /** The link's date, such as 2026-12-30. */
  readonly date?: string;
}

const PREFIX = '#contact/';
/** Limits the owner's name, so that the link fits into a QR code. */
const OWNER_LENGTH_MAX = 64;

const shorten = (owner: string): string => [...owner].slice(0, OWNER_LENGTH_MAX).join('');

export function newContactCard(code: string, owner: string, nowMs: number): ContactCard {
  return { code, owner: shorten(owner), date: formatDate(nowMs).slice(0, 10) };
}

export function contactLink(page: string, { code, ...about }: ContactCard): string {
  const parts = [String(new URLSearchParams(about)), code].filter((part) => part !== '');
  return new URL(PREFIX + parts.join('/'), page).href;
}

/**
 * Parses the part of a contact's link after the `#`.
 * @returns undefined unless the address is a contact's link. Its code may be damaged.
 */
export function contactCardIn(hash: string): ContactCard | undefined {
  if (!hash.startsWith(PREFIX)) return undefined;
  const [code = '', about] = hash.slice(PREFIX.length).split('/').reverse();
  const { owner, date = '' } = Object.fromEntries(new URLSearchParams(about));
  return { code, ...(owner && { owner: shorten(owner) }), ...(/^\d{4}-\d\d-\d\d$/.test(date) && { date }) };
}
