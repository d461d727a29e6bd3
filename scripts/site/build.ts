/**
 * Runs VitePress on a prepared copy of the manual, so that docs/ stays plain Markdown for GitHub.
 * @needs site
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buildReference } from '../reference/main.ts';
import { navigationOf } from './navigation.ts';
import { collectFiles, INDEX, ROOT } from './pages.ts';

const TOOLS = join(ROOT, 'node_modules/.site/node_modules');

/**
 * Fails if a link is dead.
 * @param base the path under which the site will be hosted
 */
export function buildSite(out: string, base: string): void {
  buildReference();
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-site-'));
  const stage = temporary.path;
  const write = (path: string, content: string | Uint8Array): void => {
    mkdirSync(dirname(join(stage, path)), { recursive: true });
    writeFileSync(join(stage, path), content);
  };
  for (const [path, content] of collectFiles()) write(path, content);
  cpSync(join(import.meta.dirname, 'vitepress'), join(stage, '.vitepress'), { recursive: true });
  write('.vitepress/sidebar.json', JSON.stringify(navigationOf(readFileSync(join(ROOT, INDEX), 'utf8'))));
  // It is a finished bundle, which only pages with a diagram load.
  write('public/mermaid.js', readFileSync(join(TOOLS, '@mermaid-js/tiny/dist/mermaid.tiny.js')));
  symlinkSync(TOOLS, join(stage, 'node_modules'));
  const command = [join(TOOLS, 'vitepress/bin/vitepress.js'), 'build', '--outDir', out, '--base', base];
  execFileSync(process.execPath, command, { cwd: stage, stdio: 'inherit' });
}
