/**
 * The names that the compiler finds in a checkout: what the SDK exports, the JSON that is printed or served,
 * and routes.
 */
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CallExpression, Node } from 'typescript/unstable/ast';
import { isCallExpression, isStringLiteral } from 'typescript/unstable/ast/is';
import { API, type Project, SymbolFlags, type Type } from 'typescript/unstable/sync';
import { describeTypes, type Expand } from './types.ts';

const ENTRIES = {
  client: 'src/client/index.ts',
  'client/node': 'src/client/node/index.ts',
  'client/browser': 'src/client/browser/index.ts',
  'client/history': 'src/client/history/index.ts',
  'client/history/node': 'src/client/history/node/index.ts',
  'client/history/server': 'src/client/history/server/index.ts',
  'client/notices': 'src/client/notices/index.ts',
  'client/react-native': 'src/client/react-native/index.ts',
  'client/testing': 'src/client/testing/index.ts',
  verify: 'src/{transparency,verify}/index.ts',
};

/** Runs `read` on the checkout's program, which is open only meanwhile. */
export function withProject<T>(root: string, read: (project: Project) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-names-'));
  const config = join(folder, 'tsconfig.json');
  const compilerOptions = {
    incremental: false,
    tsBuildInfoFile: null,
    typeRoots: [join(root, 'node_modules/@types')],
  };
  writeFileSync(
    config,
    JSON.stringify({ extends: join(root, 'tsconfig.json'), compilerOptions, include: [join(root, 'src')] }),
  );
  const api = new API({ cwd: root });
  try {
    return read(api.updateSnapshot({ openProjects: [config] }).getProject(config)!);
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

export function sdkNames({ program, checker }: Project, root: string, expand: Expand): Set<string> {
  const roots: [string, Type][] = [];
  for (const [entry, pattern] of Object.entries(ENTRIES)) {
    const [file] = globSync(pattern, { cwd: root });
    if (file === undefined) continue;
    for (const exported of checker.getExportsOfModule(
      checker.getSymbolAtLocation(program.getSourceFile(join(root, file))!)!,
    )) {
      const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (symbol.flags & SymbolFlags.Type)
        roots.push([`${entry} type ${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol)]);
      if (symbol.flags & SymbolFlags.Value)
        roots.push([`${entry} value ${exported.name}`, checker.getTypeOfSymbol(symbol)!]);
    }
  }
  return describeTypes(checker, roots, expand);
}

interface Call {
  readonly file: string;
  readonly call: CallExpression;
}

/** Finds the calls whose text begins as `pattern` says. */
function callsOf({ program, rootFiles }: Project, pattern: RegExp): Call[] {
  return rootFiles
    .filter((file) => pattern.test(readFileSync(file, 'utf8')))
    .flatMap((file) => {
      const source = program.getSourceFile(file)!;
      const calls: Call[] = [];
      const visit = (node: Node): void => {
        if (
          isCallExpression(node) &&
          pattern.test(`${source.text.slice(node.expression.pos, node.expression.end).trim()}(`.slice(-16))
        )
          calls.push({ file, call: node });
        node.forEachChild(visit);
      };
      visit(source);
      return calls;
    });
}

/** Each JSON value that a command prints or a listener serves, by its place in the source. */
export function jsonShapes(project: Project, root: string): Map<string, Set<string>> {
  const shapes = new Map<string, Set<string>>();
  const counts = new Map<string, number>();
  for (const { file, call } of callsOf(project, /(\bprintJson|\.json)\(/)) {
    if (call.arguments.length === 0) continue;
    counts.set(file, (counts.get(file) ?? 0) + 1);
    const type = project.checker.getTypeAtLocation(call.arguments[0]!)!;
    const isData: Expand = (path) => !path.includes('(') && path.split('.').length < 7;
    shapes.set(
      `${file.slice(root.length + 1)}#${counts.get(file)}`,
      describeTypes(project.checker, [['', type]], isData),
    );
  }
  return shapes;
}

/** The routes of all listeners, as far as their paths are literals. */
export function routeNames(project: Project): string[] {
  return callsOf(project, /\bapp\.(get|post|put|delete)\(/).flatMap(({ file, call }) => {
    const [path] = call.arguments;
    const source = project.program.getSourceFile(file)!;
    const method = source.text.slice(call.expression.pos, call.expression.end).split('.').at(-1)!;
    return path && isStringLiteral(path) ? [`${method.toUpperCase()} ${path.text}`] : [];
  });
}
