/** What CI has to run. */
import { expect, test } from 'vitest';
import { filesOf } from '../../scripts/test-runner/suites.ts';
import { readPage } from '../docs/pages.ts';

const IN_CI = filesOf(['quick', 'full']);

test('each attack has a test in CI', () => {
  const attacks = readPage('docs/spec/attacks.md').split(/^### /m).slice(1);
  expect(attacks).not.toEqual([]);
  expect(attacks.filter((attack) => !IN_CI.some((file) => attack.includes(file)))).toEqual([]);
});
