/**
 * Tests `dueMessages`: each user request gives one message, however its notices arrive, and a lying node
 * hides none.
 */
import '../fast-crypto.ts';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import {
  dueMessages,
  GATHER_MS,
  type Notice,
  type NoticeMessage,
} from '../../../src/client/platforms/backend/notices/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { refused } from '../../refusal.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { replaceKey } from '../replace-key.ts';
import { noticesDuring } from './recorded.ts';

const DAY_MS = 86_400_000;
const [PIN, NEW_PIN] = ['830947', '592761'];
const PASSKEY = {
  relyingParty: { id: 'example.org', name: 'Example' },
  user: { name: 'dana', displayName: 'Dana' },
};

interface Scene {
  readonly fleet: MemoryFleet;
  readonly key: string;
  readonly owner: Vault;
  readonly thief: Vault;
}

async function fullAccount(): Promise<Scene> {
  const fleet = new MemoryFleet();
  const [key, owner, thief] = [generateKey(), await fleet.connect('dana'), await fleet.connect('dana')];
  await owner.store(PIN, key);
  await owner.addRecoveryCode(key);
  for (const name of ['blue', 'red'])
    await owner.addPasskey(key, { ...PASSKEY, name, authenticators: new SoftwareAuthenticator() });
  await owner.setSecret(key, 'token', Uint8Array.of(1));
  return { fleet, key, owner, thief };
}

const inNewFleet = ({ fleet }: Scene): Promise<Vault> => {
  fleet.replace();
  return fleet.connect('dana');
};
const announced = (call: Promise<unknown>) => expect(call).rejects.toEqual(refused('cooling-off'));
const startOver = ({ thief }: Scene) => thief.startOver();

interface Case {
  readonly before?: (scene: Scene) => Promise<unknown>;
  readonly does: (scene: Scene) => Promise<unknown>;
  readonly kinds: readonly NoticeMessage['kind'][];
}

const CASES: Record<string, Case> = {
  'a reset': { does: startOver, kinds: ['deletion-requested'] },
  'resets from two devices': {
    does: async ({ owner, thief }) => [await owner.startOver(), await thief.startOver()],
    kinds: ['deletion-requested', 'deletion-requested'],
  },
  'removals of two methods from two devices': {
    does: async ({ owner, thief }) => {
      const [passcode, code] = await owner.account.methods();
      await clientOf(owner).remove(code!.method);
      await clientOf(thief).remove(passcode!.method);
    },
    kinds: ['deletion-requested', 'deletion-requested'],
  },
  'two deletions from one device': {
    does: async ({ thief }) => {
      for (const id of ['a', 'b']) await thief.account.announceDeletion(id.repeat(32));
    },
    kinds: ['deletion-requested', 'deletion-requested'],
  },
  'a replacement beside a reset': {
    does: async ({ thief }) => {
      await thief.startOver();
      await announced(replaceKey(thief, NEW_PIN, generateKey()));
    },
    kinds: ['deletion-requested', 'replacement-requested'],
  },
  'a cancellation': { before: startOver, does: ({ owner, key }) => owner.cancel(key), kinds: ['cancelled'] },
  'the end of a reset': {
    before: startOver,
    does: ({ thief }) => thief.finishStartOver(NEW_PIN, generateKey()),
    kinds: ['account-reset'],
  },
  'a new passcode': { does: ({ owner, key }) => owner.store(NEW_PIN, key), kinds: ['method-set'] },
  'a new recovery code': { does: ({ owner, key }) => owner.addRecoveryCode(key), kinds: ['method-set'] },
  'a removal': {
    does: async ({ owner, key }) => owner.account.remove((await owner.account.methods())[1]!, key),
    kinds: ['method-removed'],
  },
  'a secret': { does: ({ owner, key }) => owner.setSecret(key, 'seed', Uint8Array.of(2)), kinds: [] },
  'a recovery after a typo': {
    does: async ({ thief }) => [await thief.recover(NEW_PIN), await thief.recover(PIN)],
    kinds: ['key-recovered'],
  },
  'ten wrong guesses': {
    does: async ({ fleet, thief }) => {
      for (let i = 0; i < 10; i += 1) await thief.recover(`11122${i}`);
      fleet.advance(300_000);
    },
    kinds: ['locked', 'wrong-guesses'],
  },
  'a rotation': {
    before: startOver,
    does: ({ owner, key }) => owner.rotate(key, NEW_PIN),
    kinds: ['key-replaced'],
  },
  'a rotation, and at once a new code and passcode': {
    does: async ({ owner, key }) => {
      const rotated = await owner.rotate(key, NEW_PIN);
      await owner.addRecoveryCode(rotated.key);
      await owner.store('406183', rotated.key);
    },
    kinds: ['key-replaced', 'method-set', 'method-set'],
  },
  'turning off': { does: ({ owner, key }) => owner.delete(key), kinds: ['account-deleted'] },
  'a move': { does: async (scene) => (await inNewFleet(scene)).move(scene.key), kinds: ['account-moved'] },
  'a move that was interrupted days ago': {
    before: async (scene) => {
      const beforeDeletion = () => Promise.reject(new Error('killed'));
      await expect((await inNewFleet(scene)).move(scene.key, { beforeDeletion })).rejects.toThrow('killed');
    },
    does: async ({ fleet, key }) => (await fleet.connect('dana')).move(key),
    kinds: ['account-moved'],
  },
  'a rotation into a new fleet': {
    does: async (scene) => (await inNewFleet(scene)).rotate(scene.key, NEW_PIN),
    kinds: ['key-replaced'],
  },
  'the end of a reset in a new fleet': {
    before: startOver,
    does: async (scene) => {
      const { handle } = await scene.thief.startOver();
      await (await inNewFleet(scene)).finishStartOver(NEW_PIN, generateKey(), { handle });
    },
    kinds: ['account-reset'],
  },
};

const recorded = new Map<string, readonly Notice[]>();
const noticesOf = (name: string): readonly Notice[] => recorded.get(name)!;
const all = (notices: readonly Notice[]) => dueMessages(notices, Infinity);
const kindsOf = (messages: readonly NoticeMessage[]) => messages.map(({ kind }) => kind).sort();
const nodesOf = (notices: readonly Notice[]) => [...new Set(notices.map(({ node }) => node))];
const delayed = (notice: Notice, ms: number): Notice => ({ ...notice, receivedMs: notice.receivedMs + ms });

beforeAll(async () => {
  for (const [name, { before, does }] of Object.entries(CASES)) {
    const scene = await fullAccount();
    await before?.(scene);
    scene.fleet.advance(8 * DAY_MS);
    recorded.set(name, await noticesDuring(() => does(scene)));
  }
}, 300_000);

/**
 * Generates the ways in which notices can arrive. Each node delivers in order, with pauses and by its own
 * clock. Some notices are delivered again, even much later.
 */
function deliveries(notices: readonly Notice[]): fc.Arbitrary<Notice[]> {
  const exactly = { minLength: notices.length, maxLength: notices.length };
  const nodes = nodesOf(notices);
  return fc
    .record({
      pausesMs: fc.array(fc.nat(1500), exactly),
      repeatsMs: fc.array(fc.option(fc.nat(DAY_MS), { freq: 2 }), exactly),
      clocksMs: fc.array(fc.integer({ min: -20_000, max: 20_000 }), { minLength: 6, maxLength: 6 }),
      outageMs: fc.constantFrom(0, DAY_MS),
    })
    .map(({ pausesMs, repeatsMs, clocksMs, outageMs }) => {
      const lagsMs = nodes.map(() => outageMs);
      return notices.flatMap((notice, i) => {
        const node = nodes.indexOf(notice.node);
        lagsMs[node]! += pausesMs[i]!;
        const first = delayed({ ...notice, time: notice.time + clocksMs[node]! }, lagsMs[node]!);
        return repeatsMs[i] === null ? [first] : [first, delayed(first, repeatsMs[i]!)];
      });
    });
}

describe.each(Object.entries(CASES))('`dueMessages` after %s', (name, { kinds }) => {
  it(`returns ${kinds.join(' and ') || 'no message'}, in any order and with repetitions`, async () => {
    expect(noticesOf(name)).not.toEqual([]);
    await fc.assert(
      fc.property(deliveries(noticesOf(name)), (got) => void expect(kindsOf(all(got))).toEqual(kinds)),
    );
  });

  it('returns the same message ids whenever the backend calls it', async () => {
    const startMs = noticesOf(name)[0]!.receivedMs;
    const lookAt = fc.property(deliveries(noticesOf(name)), fc.nat(3 * GATHER_MS), (got, passedMs) => {
      const nowMs = startMs + passedMs;
      const ids = (notices: readonly Notice[]) => dueMessages(notices, nowMs).map(({ id }) => id);
      expect(ids(got.filter(({ receivedMs }) => receivedMs < nowMs))).toEqual(ids(got));
    });
    await fc.assert(lookAt, { numRuns: 30 });
  });

  it('returns no further message if a node delivers some of its notices days later', async () => {
    const [late] = nodesOf(noticesOf(name));
    const others = noticesOf(name).filter(({ node }) => node !== late);
    const missed = noticesOf(name).filter(({ node }) => node === late);
    const catchUp = fc.property(fc.shuffledSubarray(missed), (part) => {
      const later = part.map((notice) => delayed({ ...notice, time: notice.time + DAY_MS }, DAY_MS));
      expect(kindsOf(all([...others, ...later]))).toEqual(kinds);
    });
    await fc.assert(catchUp, { numRuns: 30 });
  });

  it('still reports the event, whatever one node claims and whenever it does so', async () => {
    const truth = noticesOf(name);
    const everything = [...recorded.values()].flat();
    const { account, time: startMs } = truth[0]!;
    const lie = fc.record({
      copied: fc.constantFrom(...truth),
      mixedWith: fc.constantFrom(...everything),
      members: fc.subarray([
        'id',
        'event',
        'way',
        'slot',
        'change',
        'requester',
        'movedTo',
        'generation',
      ] as const),
      earlyMs: fc.oneof(fc.nat(2 * GATHER_MS), fc.nat(30 * DAY_MS)),
      isBackdated: fc.boolean(),
    });
    const lying = fc.property(
      fc.constantFrom(...truth),
      fc.array(lie, { maxLength: 30 }),
      ({ node, fleet }, lies) => {
        const told = lies.map(({ copied, mixedWith, members, earlyMs, isBackdated }): Notice => {
          const changed = Object.fromEntries(members.map((member) => [member, mixedWith[member]]));
          const receivedMs = startMs - earlyMs;
          return {
            ...copied,
            ...changed,
            account,
            node,
            fleet,
            receivedMs,
            time: isBackdated ? receivedMs : startMs,
          };
        });
        const notices = [...told, ...truth.filter((notice) => notice.node !== node)];
        const before = new Set(dueMessages(notices, startMs - 1).map(({ id }) => id));
        const left = kindsOf(all(notices).filter(({ id }) => !before.has(id)));
        for (const kind of kinds) {
          expect(left).toContain(kind);
          left.splice(left.indexOf(kind), 1);
        }
      },
    );
    await fc.assert(lying, { numRuns: 200 });
  });
});

it('`dueMessages` holds a message back for a minute, and names recovery methods but no other slots', () => {
  const notices = noticesOf('a reset');
  const { account, time } = notices[0]!;
  expect(dueMessages(notices, time + GATHER_MS - 1)).toEqual([]);
  const methods = ['passcode', 'recovery-code', 'passkey'];
  expect(dueMessages(notices, time + GATHER_MS)).toEqual([
    { id: expect.any(String), account, kind: 'deletion-requested', isUrgent: true, methods, timeMs: time },
  ]);
});

it('`dueMessages` reports an announcement that only one node has, and one whose waiting period restarts', () => {
  const notices = noticesOf('a reset');
  expect(kindsOf(all(notices.slice(0, 1)))).toEqual(['deletion-requested']);
  const again = notices.map((notice) => delayed({ ...notice, time: notice.time + DAY_MS }, DAY_MS));
  expect(kindsOf(all([...notices, ...again]))).toEqual(['deletion-requested', 'deletion-requested']);
});

it('`dueMessages` reports a restarted announcement, even from a node that missed the first one', () => {
  const notices = noticesOf('a reset');
  const late = { ...notices[0]!, node: 'absent before', time: notices[0]!.time + 40 * DAY_MS };
  expect(kindsOf(all([...notices, delayed(late, 40 * DAY_MS)]))).toEqual([
    'deletion-requested',
    'deletion-requested',
  ]);
});

it('`dueMessages` counts only part of a flood of write notices from one node, and misses no announced change', () => {
  const [announcement] = noticesOf('a reset');
  const flood = Array.from({ length: 2000 }, (_, i) => ({
    ...announcement!,
    id: `${i}`,
    event: 'registered',
  }));
  const kinds = kindsOf(all([...flood, announcement!]));
  expect(kinds).toEqual(['deletion-requested', ...Array(100).fill('method-set')]);
});

it('`dueMessages` keeps requests and accounts apart if their notices arrive together after an outage', () => {
  const [first, ...rest] = noticesOf('a reset');
  const earlier = { ...rest.find(({ slot }) => slot !== first!.slot)!, time: first!.time - DAY_MS };
  expect(all([first!, earlier])).toHaveLength(2);
  expect(all([first!, { ...first!, account: 'another' }])).toHaveLength(2);
});

it('one lying node of another fleet cannot make a deletion look like a move', () => {
  const deletion = noticesOf('turning off');
  const lies = deletion.map((notice) => ({ ...notice, event: 'registered', node: 'liar', fleet: 'another' }));
  expect(kindsOf(all([...lies, ...deletion]))).toContain('account-deleted');
});

it.each([
  ['a reset', Array(5).fill('change-requested')],
  ['a rotation', ['key-replaced']],
  ['a move', ['account-moved']],
  ['turning off', ['account-deleted']],
])(
  'notices of nodes before 0.8 give a less detailed message for %s, and announcements are not merged',
  (name, kinds) => {
    const old = noticesOf(name).map(
      ({ slot: _, change: __, requester: ___, movedTo: ____, ...notice }) => notice,
    );
    expect(kindsOf(all(old))).toEqual(kinds);
  },
);

it('`dueMessages` rejects a notice that was stored without its time of arrival', () => {
  const { receivedMs: _, ...stored } = noticesOf('a reset')[0]!;
  expect(() => all([stored as Notice])).toThrow(refused('malformed', 'receivedMs'));
});
