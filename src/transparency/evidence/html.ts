/**
 * Templates for HTML and XML that escape every value. The values in an entry (names, regions, recipes) come
 * from its author, and must not become markup. (Attack: a region that contains a script.)
 */
import { escapeInvisible } from '#protocol/base';

/** Markup from our own templates, which is not escaped. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Value = string | number | Markup | readonly Value[];

const ESCAPED: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

function toHtml(value: Value): string {
  if (value instanceof Markup) return value.text;
  if (typeof value === 'object') return value.map(toHtml).join('');
  // XML forbids control characters, even escaped ones.
  return escapeInvisible(String(value)).replace(/[&<>"']/g, (character) => ESCAPED[character] as string);
}

export function markup(strings: TemplateStringsArray, ...values: readonly Value[]): Markup {
  return new Markup(
    strings.map((text, i) => text + (i < values.length ? toHtml(values[i] as Value) : '')).join(''),
  );
}

export function lines<T>(items: readonly T[], render: (item: T) => Markup): Markup {
  return new Markup(items.map((item) => render(item).text).join('\n'));
}

/**
 * The logo and name, as in the web client. It inlines that client's icon.svg, because these pages load
 * nothing.
 */
export const BRAND: Markup = markup`<p class="brand"><svg viewBox="0 0 32 32" aria-hidden="true"><rect width="32" height="32" rx="8" fill="#0a5a69"/><path fill="#fff" fill-rule="evenodd" d="M16 5.5l8.5 3.2v6.3c0 5.3-3.4 9.4-8.5 11.5-5.1-2.1-8.5-6.2-8.5-11.5V8.7zM16 11a2.75 2.75 0 0 0-1.2 5.2l-.5 4h3.4l-.5-4A2.75 2.75 0 0 0 16 11z"/></svg>Holdfast</p>`;

export interface Page {
  readonly title: string;
  readonly body: Markup;
  /** The content security policy, if the page needs more than styles. */
  readonly policy?: string;
  /** The CSS that all pages share, and the page's own rules. */
  readonly style: string;
  /** Additional elements for the head of the page. */
  readonly head?: Markup;
}

/** Makes a page that loads nothing and works without scripts. */
export function htmlPage({ title, body, policy, style, head = new Markup('') }: Page): string {
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy ?? "default-src 'none'; style-src 'unsafe-inline'"}">
<meta name="referrer" content="no-referrer">
<title>${title}</title>
<style>${new Markup(style)}</style>
${head}
</head>
<body>
${body}
</body>
</html>
`.text;
}
