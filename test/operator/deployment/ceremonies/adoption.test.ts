/** Tests a first ceremony on tokens that their vendor's tool has initialised. */
import { expect, test, vi } from 'vitest';
import { OnDoubles } from '../on-doubles.ts';

test('who had the first PINs is asked once for all adopted tokens, and recorded for each', {
  timeout: 300_000,
}, async () => {
  const world = await OnDoubles.create();
  world.addHsm('hsm', 'luna');
  world.file.signing = world.addToken('hsm', 'code-1');
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  const asked = vi.spyOn(world.prompter, 'requestException');
  const { exceptions } = await world.hold();
  expect(asked.mock.calls.flat().filter((problem) => /nobody had a PIN/.test(String(problem)))).toEqual([
    expect.stringContaining('one reason for all of code-1, node-1'),
  ]);
  const excused = exceptions.filter(({ must }) => must?.includes('nobody had a PIN'));
  expect(excused.map(({ about }) => about)).toEqual(['code-1/fresh', 'node-1/fresh']);
});
