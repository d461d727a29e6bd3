/**
 * Keeps control characters out of all text that the page renders, so that no component can forget it.
 * (Attack: U+202E in the name of a passkey, a file or a person reverses the rest of the line.)
 */
import { options } from 'preact';

/** Matches control characters, except the joiners that emoji and many scripts need. */
const CONTROL = /[\p{Bidi_Control}\p{Cc}\p{Zl}\p{Zp}]/gu;

/** Replaces control characters with a visible mark, so that two names never look alike. */
export const plainText = (text: string): string => text.replace(CONTROL, '\ufffd');

function clean(value: unknown): unknown {
  if (typeof value === 'string') return plainText(value);
  return Array.isArray(value) ? value.map(clean) : value;
}

export function renderPlainText(): void {
  options.vnode = ({ props }) => {
    if (typeof props !== 'object' || props === null) return;
    const shown = props as Record<string, unknown>;
    for (const name of ['children', 'aria-label']) if (name in shown) shown[name] = clean(shown[name]);
  };
}
