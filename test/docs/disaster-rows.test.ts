/** Tests that every row of docs/operate/disaster-recovery.md has commands, and a scenario that runs them. */
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandsAfterLosing, ROWS } from './disaster-rows.ts';
import { ROOT, readPage } from './pages.ts';

const covered = globSync('test/{docs,e2e}/*.ts', { cwd: ROOT }).flatMap((file) =>
  [...readPage(file).matchAll(/commandsAfterLosing\(\s*(['"])(.+?)\1/g)].map(([, , lost]) => lost),
);

test('every row of the disaster page is covered by a scenario, and every scenario has a row', () => {
  expect(new Set(covered)).toEqual(new Set(ROWS.map(([lost]) => lost)));
});

test.for(ROWS)('the row "%s" says what to keep, what to run and what it costs', ([lost = '', ...cells]) => {
  expect(cells.filter(Boolean)).toHaveLength(3);
  expect(commandsAfterLosing(lost, 'appliance').join()).toContain('holdfast ');
});

test.for(ROWS)('the row "%s" begins with commands that work for hosts with systemd', ([lost = '']) => {
  expect(commandsAfterLosing(lost)[0] ?? '').not.toContain('holdfast appliance');
  expect(commandsAfterLosing(lost).join()).not.toContain('holdfast appliance install');
});

test('no scenario sets a variable for a command that it takes from a page', () => {
  const scenarios = globSync('test/docs/*.ts', { cwd: ROOT });
  expect(
    scenarios.filter((file) =>
      /\b[A-Z][A-Z0-9_]+=[^`\n]*? \$\{(drill|command|pageCommand|\w+Command)\b/.test(readPage(file)),
    ),
  ).toEqual([]);
});
