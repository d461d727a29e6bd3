/** The style of published pages: the look of all pages, without that of controls. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from '../deployment/layout.ts';

export const readStylesheet = (): string =>
  ['tokens', 'elements', 'page', 'status']
    .map((name) => readFileSync(join(PROJECT, 'src/platform/web-ui', `${name}.css`), 'utf8'))
    .join('');
