/**
 * Collects the files of the site: the manual, and all that it links to. The project has no public address for its
 * source, so a linked file or folder gets a page under source/.
 */
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { withTabs } from './tabs.ts';

export const ROOT = join(import.meta.dirname, '../..');
export const INDEX = 'docs/README.md';

/** A fenced block, which stays as it is, or the target of a link to another file. */
const FENCE_OR_TARGET = /^ *```.*?^ *```$|(?<=\]\()(?![a-z]+:)([^)#\s]+)/gms;
/** What a build or an installation has left in a folder, and lock files. */
const UNLISTED = /^\.|^node_modules$|^__pycache__$|\.node$|^package-lock\.json$/;
const NOT_SEARCHED = '---\nsearch: false\n---\n\n';

const isFolder = (path: string): boolean => statSync(join(ROOT, path)).isDirectory();
const isImage = (path: string): boolean => /\.(png|svg)$/.test(path);
const isInManual = (path: string): boolean => path.startsWith('docs/');

/** @param path from the root of the repository */
export function sitePathOf(path: string): string {
  if (path === INDEX) return 'index.md';
  const moved = isInManual(path) ? relative('docs', path) : join('source', path);
  if (isFolder(path)) return join(moved, 'index.md');
  return path.endsWith('.md') || isImage(path) ? moved : `${moved}.md`;
}

/** @returns the contents, by their paths in the site */
export function collectFiles(): Map<string, string | Uint8Array> {
  const files = new Map<string, string | Uint8Array>();
  // The loop also visits what it adds.
  const paths = new Set(globSync('docs/**/*.md', { cwd: ROOT }).sort());
  for (const path of paths) {
    const content = isImage(path)
      ? readFileSync(join(ROOT, path))
      : pageOf(path, (linked) => paths.add(linked));
    files.set(sitePathOf(path), content);
  }
  return files;
}

function pageOf(path: string, onLink: (linked: string) => void): string {
  if (!path.endsWith('.md') && !isFolder(path)) return NOT_SEARCHED + filePage(path);
  const markdown = isFolder(path) ? folderPage(path) : readFileSync(join(ROOT, path), 'utf8');
  const folder = isFolder(path) ? path : dirname(path);
  const relinked = markdown.replace(FENCE_OR_TARGET, (whole, target: string | undefined) => {
    if (target === undefined) return whole;
    const linked = join(folder, target);
    if (!existsSync(join(ROOT, linked))) throw new Error(`${path} links to ${target}, which does not exist`);
    onLink(linked);
    return `./${relative(dirname(sitePathOf(path)), sitePathOf(linked))}`;
  });
  const withoutComments = relinked.replace(/^<!--.*-->$/gm, '');
  return (isInManual(path) ? '' : NOT_SEARCHED) + withTabs(withoutComments);
}

function folderPage(path: string): string {
  const names = readdirSync(join(ROOT, path)).filter((name) => !UNLISTED.test(name));
  const items = names.map((name) => `* [\`${name}${isFolder(join(path, name)) ? '/' : ''}\`](${name})`);
  return `# \`${path}/\`\n\n${items.join('\n')}\n`;
}

/** Without highlighting, which would take most of the build's time. The fence is longer than any in a file. */
function filePage(path: string): string {
  const fence = '`'.repeat(8);
  const text = readFileSync(join(ROOT, path), 'utf8').trimEnd();
  return `# \`${basename(path)}\`\n\nThis is \`${path}\` of the repository.\n\n${fence}text\n${text}\n${fence}\n`;
}
