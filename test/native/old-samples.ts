/** The code that apps have copied from the manual before there was `Backups`. */
import { codeBlocks } from '../docs/pages.ts';

export const oldSamples = (name: string, language: string): string[] =>
  codeBlocks(`test/native/samples-0.7/${name}.md`, language);
