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
  return escapeInvisible(String(value)).replace(/[&<>"']/g, (one) => ESCAPED[one] as string);
}

export function markup(strings: TemplateStringsArray, ...values: readonly Value[]): Markup {
  return new Markup(
    strings.map((one, i) => one + (i < values.length ? toHtml(values[i] as Value) : '')).join(''),
  );
}

export function lines<T>(items: readonly T[], one: (item: T) => Markup): Markup {
  return new Markup(items.map((item) => one(item).text).join('\n'));
}

/** Follows the reader's choice of light or dark colours. Wide tables scroll on their own. */
const STYLE = `
:root { color-scheme: light dark; --line: light-dark(#767676, #8f8f8f); --ground: light-dark(#f4f4f4, #222); --bad: light-dark(#a40000, #ff9b9b); --good: light-dark(#0b5f1d, #8fdc9f); }
body { font: 1rem/1.5 system-ui, sans-serif; max-width: 60rem; margin: 0 auto; padding: 1rem; }
h1 { line-height: 1.2; }
code, pre { font: 0.875rem/1.5 ui-monospace, monospace; }
pre { background: var(--ground); padding: 0.5rem 0.75rem; overflow-x: auto; }
td code, dd code { overflow-wrap: anywhere; }
table { border-collapse: collapse; display: block; overflow-x: auto; }
th, td { text-align: left; vertical-align: top; padding: 0.25rem 0.75rem 0.25rem 0; border-bottom: 1px solid var(--line); }
dt { font-weight: bold; }
.warning { border: 3px solid var(--bad); padding: 0 1rem; }
.bad { color: var(--bad); font-weight: bold; }
.good { color: var(--good); font-weight: bold; }
`;

export interface Page {
  readonly title: string;
  readonly body: Markup;
  /** The content security policy, if the page needs more than styles. */
  readonly policy?: string;
  /** Replaces the style of published evidence. */
  readonly style?: string;
  /** Additional elements for the head of the page. */
  readonly head?: Markup;
}

/** Makes a page that loads nothing and works without scripts. */
export function htmlPage({ title, body, policy, style = STYLE, head = new Markup('') }: Page): string {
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
