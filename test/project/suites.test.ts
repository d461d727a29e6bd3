/** What CI has to run. */
import { expect, test } from 'vitest';
import { readPage } from '../docs/pages.ts';
import { filesOf } from '../suites.ts';

const IN_CI = filesOf(['quick', 'full']);

test('each attack has a test in CI', () => {
  const attacks = readPage('docs/spec/attacks.md').split(/^### /m).slice(1);
  expect(attacks).not.toEqual([]);
  expect(attacks.filter((attack) => !IN_CI.some((file) => attack.includes(file)))).toEqual([]);
});
