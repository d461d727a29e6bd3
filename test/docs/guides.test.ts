/** Runs the `console` blocks of today's README and guides. */
import { afterAll, test } from 'vitest';
import { GuideReader, TYPING_MS } from './guide-reader.ts';
import { ROOT } from './pages.ts';

const reader = new GuideReader(ROOT);
afterAll(() => reader.remove(), TYPING_MS);

test('the commands of the README and of the guides work in their order', { timeout: TYPING_MS }, () =>
  reader.type(reader.steps),
);
