/**
 * Runs a program on Hermes, React Native's engine. Version 0.12 is the last whose interpreter its vendors
 * published. It reads no input but as a REPL, so the program's calls are lines of output, and their answers
 * are statements.
 *
 * @needs packages
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { transform } from '@swc/core';
import { build } from 'esbuild';
import { onTestFinished } from 'vitest';

const TOOLS = join(import.meta.dirname, '../../../node_modules/.package-tools/node_modules');
/** Its vendors built it for no other processor. */
export const HAS_HERMES = process.arch === 'x64';

/** What React Native's Babel preset does for Hermes. */
const LOWERED = ['transform-classes', 'transform-block-scoping', 'transform-unicode-property-regex'];

async function bundle(program: string): Promise<string> {
  const files = [join(import.meta.dirname, 'globals.ts'), join(TOOLS, 'whatwg-fetch/fetch.js'), program];
  const { outputFiles } = await build({
    stdin: { contents: files.map((file) => `import ${JSON.stringify(file)};`).join(''), resolveDir: TOOLS },
    bundle: true,
    write: false,
    target: 'es2020',
    supported: { 'async-await': false, 'async-generator': false },
  });
  const env = { targets: { chrome: '120' }, include: LOWERED };
  return (await transform(outputFiles[0]?.text ?? '', { env, swcrc: false, isModule: false })).code;
}

/** The code points of each property that the code names, by Node's tables. */
function propertiesIn(code: string): Record<string, string> {
  const names = new Set([...code.matchAll(/\\p\{([\w=]+)\}/g)].map(([, name = '']) => name));
  const rangesOf = (name: string) => {
    const pattern = new RegExp(`\\p{${name}}`, 'u');
    let ranges = '';
    for (let point = 0, first = -1; point <= 0x110000; point += 1) {
      const has = point < 0x110000 && pattern.test(String.fromCodePoint(point));
      if (has && first < 0) first = point;
      if (has || first < 0) continue;
      ranges += `\\u{${first.toString(16)}}-\\u{${(point - 1).toString(16)}}`;
      first = -1;
    }
    return ranges;
  };
  return Object.fromEntries([...names].map((name) => [name, rangesOf(name)]));
}

const ascii = (value: unknown): string =>
  JSON.stringify(value).replace(/[^ -~]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);

type Modules = Readonly<Record<string, (...args: never[]) => unknown>>;

/**
 * @param modules the functions that the program calls with `native`
 * @returns what the program passes to `end`
 */
export async function runOnHermes(program: string, modules: Modules): Promise<unknown> {
  return runBundleOnHermes(await bundle(program), modules);
}

export async function runBundleOnHermes(code: string, modules: Modules): Promise<unknown> {
  const hermes = spawn(join(TOOLS, 'hermes-engine-cli/linux64-bin/hermes'), ['-w', '-prompt=', '-prompt2=']);
  onTestFinished(() => void hermes.kill());
  // Timers of the program may end after it.
  hermes.stdin.on('error', () => undefined);
  const given = { random: [...randomBytes(196_608)], properties: propertiesIn(code) };
  hermes.stdin.write(`var given = JSON.parse(${ascii(ascii(given))}); (0, eval)(${ascii(code)});\n`);
  const all = { ...modules, sleep: (ms: number) => setTimeout(ms, null, { ref: false }) } as typeof modules;
  let said = '';
  hermes.stderr.on('data', (text) => {
    said += text;
  });
  for await (const line of createInterface({ input: hermes.stdout })) {
    if (line.includes('Uncaught')) throw new Error(line);
    if (!line.startsWith('@')) continue;
    const [id, name, args] = JSON.parse(line.slice(1)) as [number, string, never[]];
    if (name === 'end') return args[0];
    void (async () => ({ value: await all[name]?.(...args) }))()
      .catch((error: unknown) => ({ error: String(error) }))
      .then((answer) => hermes.stdin.write(`void answer(${id}, ${ascii(answer)});\n`));
  }
  throw new Error(`Hermes ended early: ${said}`);
}
