/** A member's event feed stays readable for clients, however many cancellations a stranger has caused. */
import { expect, it, onTestFinished } from 'vitest';
import { NO_ID, toId } from '../../src/protocol/base/bytes.ts';
import { parseEvents } from '../../src/protocol/codec/events.ts';
import { accountSlots } from '../../src/protocol/quorum/member/authority.ts';
import { FEED_LINES_MAX } from '../../src/protocol/quorum/record.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { OneNode } from './one-node.ts';

/** As many as a member keeps in one slot. */
const CANCELLATIONS = 32;

it('a member shortens a feed that would have more lines than clients accept, and keeps the announcements', async () => {
  const node = await OneNode.make();
  onTestFinished(() => node.close());
  const { bench, member, store } = node;
  const owner = bench.deal(1);
  const deletion = bench.deal(2, true, { by: 'thief' });
  const digestOf = (n: number) => toId(n.toString(16).padStart(64, '0'));
  const places = accountSlots(owner.registration.core.place);
  const announcedEach = Math.floor(FEED_LINES_MAX / places.length) - CANCELLATIONS + 1;
  for (const place of places) {
    const slot = slotId(place);
    const cancels = Array.from({ length: CANCELLATIONS }, (_, n) =>
      bench.cancelling(
        { ...deletion, registration: { ...deletion.registration, slot, digest: digestOf(n) } },
        owner,
      ),
    );
    const history = Array.from({ length: announcedEach }, (_, n) => ({
      kind: 'announced' as const,
      generation: 2,
      digest: digestOf(CANCELLATIONS + n),
      attempt: 0,
      count: 1,
      firstTime: 1,
      time: 1,
    }));
    await store.save(slot, { place, cancels, history });
  }
  const request = bench.request('events', { ...owner.registration, generation: 0 }, 0, NO_ID);
  const feed = parseEvents((await member.events(request)).events);
  expect(feed).toHaveLength(FEED_LINES_MAX);
  expect(feed.filter(({ kind }) => kind === 'announced')).toHaveLength(announcedEach * places.length);
});
