/** The style of published pages: the look of all pages, without that of controls. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from '../deployment/layout.ts';

export const readLook = (): string =>
  ['tokens', 'elements', 'page', 'parts']
    .map((name) => readFileSync(join(PROJECT, 'src/platform/look', `${name}.css`), 'utf8'))
    .join('');
