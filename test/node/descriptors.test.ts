/** An operator learns at the start that the system allows fewer connections than the configuration. */
import { expect, test } from 'vitest';
import { requireDescriptors, tooFewDescriptors } from '../../src/node/server/monitoring/host-health.ts';

test('a node reports an open-file limit that is too low for the configured connections', () => {
  expect(
    tooFewDescriptors(
      1000,
      'Max processes 5 5\nMax open files            1024                 4096   files\n',
    ),
  ).toEqual({
    limit: 1024,
    needed: 3200,
  });
  expect(
    tooFewDescriptors(1000, 'Max open files            3200                 4096   files\n'),
  ).toBeUndefined();
  expect(tooFewDescriptors(1)).toBeUndefined();
});

test('an open-file limit that is too low for any node is refused at start as a configuration error', () => {
  expect(() => requireDescriptors('Max open files            60                 4096   files\n')).toThrow(
    expect.objectContaining({ code: 'configuration', evidence: { limit: 60, needed: 200 } }),
  );
  requireDescriptors();
});
