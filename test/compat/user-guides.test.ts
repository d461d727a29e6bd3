/**
 * Runs the commands of the README and the user guides of a release with today's CLI. manual.test.ts runs its
 * samples.
 */
import { onTestFinished, test } from 'vitest';
import { GuideReader, TYPING_MS } from '../docs/guide-reader.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { newestUnlessLong, releasesSince } from './releases.ts';

test.for(newestUnlessLong(releasesSince('0.3')))(
  'the commands in the guides of $version still give the results that those guides show',
  { timeout: TYPING_MS },
  async ({ commit }) => {
    const reader = new GuideReader(checkOut(commit));
    onTestFinished(() => reader.remove(), TYPING_MS);
    await reader.type(reader.steps);
  },
);
