/**
 * Replaces imports of a package's entry point (`#protocol/statements`) by imports of the files that define the
 * names. Entry points are for readers. Node would load all that one exports, in every thread, and a bundler
 * would put it into a page's first chunk. So releases, npm packages and pages are built from linked sources.
 */
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

const NAMED = /^(import|export) (type )?\{([^}]*)\} from '([^']+)';$/gm;
const ALL = /^export \* from '([^']+)';$/m;

/** Makes the function that links one file. @param root the folder with package.json and src */
export function linker(root: string): (text: string, file: string) => string {
  const { imports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    imports: Readonly<Record<string, string>>;
  };

  function entryOf(specifier: string): string {
    const [name, entry = ''] = specifier.split('/');
    const path = imports[specifier] ?? imports[`${name}/*`]?.replace('*', entry);
    if (path === undefined) throw new Error(`${specifier} is not in "imports" of package.json`);
    return join(root, path);
  }

  const entries = new Map<string, ReturnType<typeof readEntry>>();

  /** @returns the entry point itself if it defines the name, or exports it under another */
  function sourceOf(specifier: string, name?: string): string {
    const entry = entryOf(specifier);
    const exported = entries.get(entry) ?? readEntry(entry);
    entries.set(entry, exported);
    const from = exported.named.get(name ?? '') ?? exported.others;
    if (from === undefined) return entry;
    return from.startsWith('#') ? sourceOf(from, name) : join(dirname(entry), from);
  }

  return (text, file) => {
    const pathTo = (specifier: string, name?: string) =>
      relative(dirname(file), sourceOf(specifier, name)).replace(/^(?!\.)/, './');
    return text
      .replace(NAMED, (whole, verb: string, type: string | undefined, list: string, specifier: string) => {
        if (!specifier.startsWith('#')) return whole;
        const byPath = Map.groupBy(itemsOf(list), (item) =>
          pathTo(specifier, item.replace(/^type /, '').split(' ')[0]),
        );
        const statements = [...byPath].map(([path, items]) =>
          // `import { type A }` would still load the file.
          type !== undefined || items.every((item) => item.startsWith('type '))
            ? `${verb} type { ${items.map((item) => item.replace(/^type /, '')).join(', ')} } from '${path}';`
            : `${verb} { ${items.join(', ')} } from '${path}';`,
        );
        // All other lines keep their numbers, for stack traces.
        return statements.join(' ') + whole.replace(/.+/g, '');
      })
      .replace(/(?<=from '|import\(')#[\w/-]+/g, (specifier) => pathTo(specifier));
  };
}

/** @returns where each name of an entry point comes from, and where all others do */
function readEntry(file: string): { named: ReadonlyMap<string, string>; others: string | undefined } {
  const text = readFileSync(file, 'utf8');
  const named = [...text.matchAll(NAMED)].flatMap(([, , , list = '', from = '']) =>
    itemsOf(list).map((item) => [item.replace(/^type /, ''), from] as const),
  );
  return { named: new Map(named.reverse()), others: ALL.exec(text)?.[1] };
}

const itemsOf = (list: string): string[] => list.match(/[^,\s][^,]*?(?=\s*(,|$))/g) ?? [];

/** @returns a temporary project with the linked sources, and the packages, of `root`. The caller removes it. */
export function linkedCopy(root: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-linked-'));
  for (const name of ['src', 'package.json'])
    cpSync(join(root, name), join(folder, name), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  const link = linker(root);
  for (const path of globSync('src/**/*.{ts,tsx}', { cwd: root }))
    writeFileSync(join(folder, path), link(readFileSync(join(root, path), 'utf8'), join(root, path)));
  return folder;
}

export function withLinked<T>(root: string, use: (linked: string) => T): T {
  const folder = linkedCopy(root);
  using cleanup = new DisposableStack();
  cleanup.defer(() => rmSync(folder, { recursive: true }));
  return use(folder);
}
