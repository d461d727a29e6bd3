/** A plugin of markdown-it that gives each table cell its column's heading, which the theme shows on a phone. */

const textOf = (inline) => inline.children.map(({ content }) => content).join('');

function labelCells({ tokens }) {
  let headings = [];
  let column = 0;
  for (const [position, token] of tokens.entries()) {
    if (token.type === 'table_open') headings = [];
    if (token.type === 'tr_open') column = 0;
    if (token.type === 'th_open') headings.push(textOf(tokens[position + 1]));
    if (token.type === 'td_open') {
      token.attrSet('data-label', headings[column]);
      column += 1;
    }
  }
}

export function labelledCells(markdown) {
  markdown.core.ruler.push('labelled_cells', labelCells);
}
