import { readFileSync } from 'node:fs';

/**
 * With `--help`, prints the comment at the top of a script, and ends the process. Call it before `parseArgs`.
 */
export function helpIfAsked(script: string): void {
  if (!process.argv.includes('--help')) return;
  const source = readFileSync(script, 'utf8');
  process.stdout.write(source.slice('/**\n'.length, source.indexOf(' */')).replace(/^ \* ?/gm, ''));
  process.exit(0);
}
