/**
 * Renders a ceremony's printed script as one self-contained HTML file. A browser prints each page on a sheet
 * of its own, A4 or Letter.
 */
import { type Block, COMMAND, type Page } from './markdown.ts';

const STYLE = `
@page { margin: 16mm 18mm; }
body { font: 10.5pt/1.35 sans-serif; max-width: 174mm; margin: auto; }
section + section { break-before: page; }
h1, h2 { font-size: 19pt; margin: 0 0 5mm; border-bottom: 1.5pt solid; }
h3 { margin: 5mm 0 2mm; }
blockquote::first-letter { text-transform: uppercase; }
li + li { margin-top: 1.5mm; }
pre { font-size: 9.5pt; white-space: pre-wrap; padding: 2mm; border: 0.5pt solid gray; }
blockquote { white-space: pre-line; font-weight: bold; margin: 3mm 0; padding-left: 4mm; border-left: 3pt solid; }
table { width: 100%; table-layout: fixed; border-collapse: collapse; }
th, td { border: 0.5pt solid; padding: 1mm 2mm; text-align: left; }
td { height: 9mm; }
.box { margin-top: 8mm; }
.box::before { content: ""; display: inline-block; width: 6mm; height: 6mm; margin-right: 3mm; border: 1.5pt solid; }
@media screen { section { margin: 16mm 4mm; } }
`;

export function renderHtml(pages: readonly Page[]): string {
  return [
    '<!doctype html>',
    '<html lang="en">',
    '<meta charset="utf-8">',
    tag('title', pages[0]?.title ?? ''),
    `<style>${STYLE}</style>`,
    ...pages.flatMap(({ title, blocks }, i) => [
      '<section>',
      tag(i === 0 ? 'h1' : 'h2', title),
      ...blocks.map(htmlOf),
      '</section>',
    ]),
    '</html>\n',
  ].join('\n');
}

function htmlOf(part: Block): string {
  if (typeof part === 'string') return tag('p', part);
  if ('heading' in part) return tag('h3', part.heading);
  if ('list' in part) return `<ul>${tags('li', part.list)}</ul>`;
  if ('command' in part) return tag('pre', `${COMMAND} ${part.command}`);
  if ('quote' in part) return tag('blockquote', part.quote);
  if ('box' in part) return `<p class="box">${tag('span', part.box)}</p>`;
  return `<table><tr>${tags('th', part.heads)}</tr>${part.rows.map((cells) => `<tr>${tags('td', cells)}</tr>`).join('')}</table>`;
}

/** Escapes the text. (Attack: a name in the parameters hides a page from the observers.) */
const tag = (name: string, text: string): string =>
  `<${name}>${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</${name}>`;
const tags = (name: string, texts: readonly string[]): string =>
  texts.map((text) => tag(name, text)).join('');
