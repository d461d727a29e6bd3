/**
 * A node judges each bundle of its peers once, and one peer's failure does not stop it from asking the next
 * (src/node/server/replication/bundle.ts).
 */
import { afterEach, expect, it } from 'vitest';
import type { Loop } from '../../src/node/core/tasks/loop.ts';
import { startBundleTask } from '../../src/node/server/replication/bundle.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { type Code, HoldfastError } from '../../src/protocol/base/errors.ts';

const [a, b] = ['a', 'b'].map((letter) => letter.repeat(64) as Id) as [Id, Id];
let loop: Loop | undefined;
afterEach(() => loop?.stop());

/**
 * @param served what each peer serves; undefined when it cannot be reached
 * @param weigh how the node judges a bundle
 */
function asking(served: Record<Id, string>, weigh: (text: string) => Code | undefined) {
  const weighed: string[] = [];
  const traces: string[] = [];
  let turns = 0;
  loop = startBundleTask({
    publication: {
      served: undefined,
      offer: async (text: string) => {
        weighed.push(text);
        const code = weigh(text);
        if (code !== undefined) throw new HoldfastError(code, 'as the test says');
        return true;
      },
    } as unknown as Parameters<typeof startBundleTask>[0]['publication'],
    peers: {
      bundle: async (peer) => {
        if (peer === b) turns += 1;
        return served[peer] ?? Promise.reject(new Error('no route'));
      },
    },
    others: [a, b],
    intervalMs: 1,
    limitMs: 1_000,
    logEvent: (what) => traces.push(what),
  });
  return {
    weighed,
    traces,
    turns: (count: number) => expect.poll(() => turns).toBeGreaterThanOrEqual(count),
  };
}

it('a node fetches the signed fleet entry (bundle) from one peer when another cannot be reached', async () => {
  const { weighed, traces, turns } = asking({ [b]: 'new' }, () => undefined);
  await turns(2);
  expect(weighed[0]).toBe('new');
  expect(traces).not.toContain('task-failed');
  expect(traces).toContain('bundle-taken');
});

it('a node verifies a refused bundle only once, reports it once, and ignores an older one', async () => {
  const { weighed, traces, turns } = asking({ [a]: 'forged', [b]: 'old' }, (text) =>
    text === 'old' ? 'superseded' : 'not-signed',
  );
  await turns(4);
  expect(weighed).toEqual(['forged', 'old']);
  expect(traces).toEqual(['proof-refused']);
});

it('a node fetches a bundle again if it arrived while the node was busy', async () => {
  let busy = 2;
  const { traces, turns } = asking({ [a]: 'new', [b]: 'new' }, () => (busy-- > 0 ? 'overloaded' : undefined));
  await turns(1);
  await expect.poll(() => traces).toContain('bundle-taken');
});
