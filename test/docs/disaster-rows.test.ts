/** No row of docs/operate/disaster-recovery.md lacks commands, or a story that types them. */
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandsAfterLosing, ROWS } from './disaster-rows.ts';
import { ROOT, readPage } from './pages.ts';

const typed = globSync('test/{docs,e2e}/*.ts', { cwd: ROOT }).flatMap((file) =>
  [...readPage(file).matchAll(/commandsAfterLosing\(\s*(['"])(.+?)\1/g)].map(([, , lost]) => lost),
);

test('the rows of the page are those that stories type', () => {
  expect(new Set(typed)).toEqual(new Set(ROWS.map(([lost]) => lost)));
});

test.for(ROWS)('the row "%s" says what to keep, what to type and what it costs', ([lost = '', ...cells]) => {
  expect(cells.filter(Boolean)).toHaveLength(3);
  expect(commandsAfterLosing(lost, 'appliance').join()).toContain('holdfast ');
});

test.for(ROWS)('the row "%s" begins with commands that hosts with systemd take', ([lost = '']) => {
  expect(commandsAfterLosing(lost)[0] ?? '').not.toContain('holdfast appliance');
  expect(commandsAfterLosing(lost).join()).not.toContain('holdfast appliance install');
});

test('no story sets a variable for a command that it takes from a page', () => {
  const stories = globSync('test/docs/*.ts', { cwd: ROOT });
  expect(
    stories.filter((file) =>
      /\b[A-Z][A-Z0-9_]+=[^`\n]*? \$\{(drill|command|typed|\w+Command)\b/.test(readPage(file)),
    ),
  ).toEqual([]);
});
