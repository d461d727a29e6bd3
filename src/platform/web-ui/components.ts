/**
 * The components of styles.css as DOM elements, for pages without a framework. Strings become text, never
 * markup.
 */

/** The severity of a component: styles.css gives each its colours and its mark. */
export type Tone = 'good' | 'info' | 'warn' | 'bad';
export type Child = Node | string;

/** @param attributes by their names in HTML */
export function element(
  name: string,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly Child[]
): HTMLElement {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

/**
 * The round icon that shows a component's tone. It is hidden from screen readers, because the text beside it
 * says the same.
 */
const mark = (): HTMLElement => element('span', { class: 'mark', 'aria-hidden': 'true' });

/** A box with a title. */
export function card(title: string, ...children: readonly Child[]): HTMLElement {
  return element('section', { class: 'card' }, element('h2', {}, title), ...children);
}

/** The main result of a page, shown first. */
export function verdict(tone: Tone, title: string, ...children: readonly Child[]): HTMLElement {
  return element(
    'section',
    { class: 'verdict', 'data-tone': tone },
    mark(),
    element('div', { class: 'stack tight' }, element('h2', {}, title), ...children),
  );
}

/**
 * An expandable item for a list of class `checks`: one sentence, with details behind it.
 * @param tone undefined for what is neither good nor bad
 */
export function disclosure(tone: Tone | undefined, sentence: string, ...more: readonly Child[]): HTMLElement {
  const summary = element(
    'summary',
    {},
    ...(tone === undefined ? [] : [mark()]),
    element('span', {}, sentence),
  );
  if (tone !== undefined) summary.dataset['tone'] = tone;
  return element(
    'li',
    {},
    element('details', {}, summary, element('div', { class: 'stack tight' }, ...more)),
  );
}

export function button(text: string, kind: 'primary' | 'quiet' | '', onClick: () => void): HTMLElement {
  const made = element('button', { type: 'button', class: kind }, text);
  made.addEventListener('click', onClick);
  return made;
}

export interface Column {
  readonly title: string;
  /** Whether the column's cells are numbers. */
  readonly number?: boolean;
}

/**
 * A table whose first cell in each row is the row's header. On a phone each cell shows its column's title; a
 * table that is too wide scrolls.
 */
export function table(
  name: string,
  columns: readonly Column[],
  rows: readonly (readonly Child[])[],
): HTMLElement {
  const kind = (i: number): Record<string, string> => (columns[i]?.number ? { class: 'number' } : {});
  const titled = (i: number) => ({ ...kind(i), 'data-title': columns[i]?.title ?? '' });
  const head = columns.map(({ title }, i) => element('th', { scope: 'col', ...kind(i) }, title));
  const body = rows.map((cells) =>
    element(
      'tr',
      {},
      ...cells.map((cell, i) =>
        i === 0 ? element('th', { scope: 'row' }, cell) : element('td', titled(i), cell),
      ),
    ),
  );
  const made = element(
    'table',
    {},
    element('thead', {}, element('tr', {}, ...head)),
    element('tbody', {}, ...body),
  );
  return element('section', { class: 'scroll', tabindex: '0', 'aria-label': name }, made);
}

export function badge(tone: Tone, text: string): HTMLElement {
  return element('span', { class: 'badge', 'data-tone': tone }, text);
}
