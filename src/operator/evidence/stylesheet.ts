/** Reads the CSS for published pages: the styles that all pages share. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from '../deployment/layout.ts';

export const readStylesheet = (): string =>
  ['tokens', 'elements', 'page', 'controls', 'status', 'large-text']
    .map((name) => readFileSync(join(PROJECT, 'src/platform/web-ui', `${name}.css`), 'utf8'))
    .join('');
