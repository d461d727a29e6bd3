/** Every room has a face, and neither the faces nor the import rules allow something that nobody uses. */
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

type ByRoom = Readonly<Record<string, readonly string[]>>;

const src = join(import.meta.dirname, '../../src');
const { faces, mayImport }: { faces: ByRoom; mayImport: ByRoom } = await import(join(src, '../.dependency-cruiser.mjs'));

const RELATIVE_IMPORT = /(?:from |import[ (])'([.][^']+)'/g;
const imports = globSync('**/*.{ts,tsx}', { cwd: src }).flatMap((from) =>
  [...readFileSync(join(src, from), 'utf8').matchAll(RELATIVE_IMPORT)].map(([, path]) => ({ from, to: join(dirname(from), path!) })),
);

function unused(table: ByRoom, uses: (room: string, item: string, one: (typeof imports)[number]) => boolean): string[] {
  return Object.entries(table).flatMap(([room, items]) =>
    items.filter((item) => !imports.some((one) => uses(room, item, one))).map((item) => `${room}: ${item}`),
  );
}

test('every top-level room has a README.md or an index.ts', () => {
  expect(readdirSync(src).filter((room) => !['README.md', 'index.ts'].some((name) => existsSync(join(src, room, name))))).toEqual([]);
});

test('a room offers only files that another room imports', () => {
  expect(unused(faces, (room, path, { from, to }) => !from.startsWith(`${room}/`) && to.startsWith(`${room}/${path}`))).toEqual([]);
});

test('a room is allowed to import only the rooms that it actually uses', () => {
  expect(unused(mayImport, (room, lower, { from, to }) => from.startsWith(`${room}/`) && to.startsWith(`${lower}/`))).toEqual([]);
});
