/**
 * Parses the page's input: an address, or a link that somebody gave the user, possibly as a QR code. The
 * link's fragment has the address, and the SHA-256 of the root.json that its giver trusts:
 *
 *   https://<any copy of this page>#address=<URL>&root=<64 hex digits>
 *
 * Browsers send a fragment to no server.
 */
import { type Id, isId } from '#protocol/base';

export interface Link {
  /** The URL of published evidence, a node or a bundle, without a trailing slash. */
  readonly address: string;
  readonly root?: Id;
}

/** @returns undefined if the text has no valid address */
export function parseLink(text: string): Link | undefined {
  const [, fragment = text] = /#(.*)$/s.exec(text.trim()) ?? [];
  const fields = new URLSearchParams(fragment);
  const root = fields.get('root') ?? '';
  const address = addressOf(fields.get('address') ?? fragment.trim());
  if (address === undefined) return undefined;
  return { address, ...(isId(root) && { root }) };
}

export function formatLink({ address, root }: Link): string {
  return `#${new URLSearchParams({ address, ...(root !== undefined && { root }) })}`;
}

/** Accepts an address without its scheme, as browsers show it. */
function addressOf(text: string): string | undefined {
  const url = /^https?:\/\//.test(text) ? text : `https://${text}`;
  if (text === '' || !URL.canParse(url)) return undefined;
  const { origin, pathname } = new URL(url);
  const parts = pathname.split('/');
  const last = parts.findLastIndex((part) => !['', 'index.html', 'verify.html'].includes(part));
  return origin + parts.slice(0, last + 1).join('/');
}
