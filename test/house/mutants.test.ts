/**
 * The table of mutants fits the code that it breaks, and its command tells a test that notices from one that does not
 * work.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { table } from '../../scripts/mutants/table.ts';
import { Copy } from '../../scripts/mutants/tests.ts';

const ROOT = join(import.meta.dirname, '../..');

describe('the table of mutants', () => {
  it.each(table)('$file: $name', ({ file, find, replace }) => {
    expect(readFileSync(join(ROOT, file), 'utf8').split(find)).toHaveLength(2);
    expect(replace).not.toBe(find);
  });

  it('has at least a hundred mutants, each once', () => {
    expect(table.length).toBeGreaterThanOrEqual(100);
    expect(new Set(table.map(({ file, name }) => `${file} ${name}`)).size).toBe(table.length);
  });
});

describe('the command reports', () => {
  const product = mkdtempSync(join(tmpdir(), 'holdfast-mutants-test-'));
  const copy = new Copy(product, '1');
  const bodies = {
    passes: 'expect(1).toBe(1)',
    fails: 'expect(1).toBe(2)',
    hangs: 'await new Promise(() => {})',
    'is-no-program': 'expect(nobody).toBe(1)',
    'does-not-load': '}',
    dies: 'process.kill(process.pid, "SIGKILL")',
  };
  const fileOf = (name: keyof typeof bodies) => `test/${name}.test.ts`;
  const write = (name: keyof typeof bodies, body = bodies[name]) =>
    copy.write(fileOf(name), `import { expect, it } from 'vitest';\nit('a rule holds', async () => { ${body} }, 500);\n`);

  beforeAll(() => {
    mkdirSync(join(product, 'test'));
    symlinkSync(join(ROOT, 'node_modules'), join(product, 'node_modules'));
    for (const name of Object.keys(bodies)) write(name as keyof typeof bodies);
  });
  afterAll(() => {
    copy.end();
    rmSync(product, { recursive: true });
  });

  it.each([
    ['passes', { kind: 'passed' }],
    ['fails', { kind: 'failed', file: 'test/fails.test.ts', test: 'a rule holds' }],
    ['hangs', { kind: 'unclear', why: expect.stringContaining('timed out') }],
    ['is-no-program', { kind: 'unclear', why: expect.stringContaining('ReferenceError') }],
    ['does-not-load', { kind: 'unclear', why: expect.stringContaining('does not load') }],
    ['dies', { kind: 'unclear', why: expect.stringContaining('ended before') }],
  ] as const)('a test that %s', async (name, outcome) => {
    expect(await copy.run([fileOf(name)])).toMatchObject(outcome);
  });

  it('the result for the latest change to the product', async () => {
    write('passes', bodies.fails);
    expect(await copy.run([fileOf('passes')])).toMatchObject({ kind: 'failed' });
    write('passes');
    expect(await copy.run([fileOf('passes')])).toEqual({ kind: 'passed' });
  });
});
