/** Event feeds of several nodes, some of which lie, and how a client reads them. */
import { utf8 } from '../../src/protocol/base/bytes.ts';
import { parseEvents } from '../../src/protocol/codec/events.ts';
import { fetchEvents } from '../../src/protocol/quorum/client/events.ts';
import type { AccountEvent } from '../../src/protocol/quorum/record.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { run, type Vectors } from './cases.ts';
import { sayAs, spelled } from './proofs.ts';
import { ACCOUNT, bytesOf, FLEET, FLEET_GIVEN, IDENTITIES, PLACE } from './samples.ts';

const NONCE = bytesOf('nonce of events');
const event = {
  slot: slotId(PLACE),
  generation: 1,
  digest: hash(utf8('registration')),
  attempt: 0,
  count: 1,
} as const;
const registered: AccountEvent = {
  ...event,
  kind: 'registered',
  firstTime: 1_800_000_000_000,
  time: 1_800_000_000_000,
};
const guess: AccountEvent = {
  ...event,
  kind: 'guess',
  attempt: 1,
  count: 7,
  firstTime: 1_800_000_060_000,
  time: 1_800_000_090_000,
};

/** Returns the feed of node i, from 1. */
function feed(i: number, events: readonly AccountEvent[], signedText = JSON.stringify(events)) {
  const text = JSON.stringify(events);
  const signed = sayAs(i, 'node/events', { account: ACCOUNT, nonce: NONCE, events: hash(utf8(signedText)) });
  return { node: IDENTITIES[i - 1]?.id as (typeof IDENTITIES)[number]['id'], text, signed };
}

export async function events(): Promise<Vectors> {
  const all: readonly (readonly [string, readonly ReturnType<typeof feed>[]])[] = [
    [
      'what three nodes tell is certain, what one tells may be made up',
      [feed(1, [guess, registered]), feed(2, [registered]), feed(3, [registered])],
    ],
    [
      'a text that its node did not sign does not count',
      [feed(1, [registered]), feed(2, [registered]), feed(3, [registered]), feed(4, [], 'x')],
    ],
    [
      'with the texts of two nodes the client asks on',
      [feed(1, [registered]), feed(2, [registered]), feed(4, [], 'x')],
    ],
  ];
  return {
    about:
      'What the nodes recorded of an account ("Events and cancellations"; formats.md, "Account events").',
    cases: await Promise.all(
      all.map(([name, feeds]) => {
        const said = feeds.map(({ node, signed }) => ({ node, ...spelled(signed) }));
        const given = {
          fleet: FLEET_GIVEN,
          account: ACCOUNT,
          nonce: NONCE,
          said,
          events: feeds.map(({ node, text }) => ({ node, events: text })),
        };
        return run(name, given, () => read(feeds));
      }),
    ),
  };
}

/** Runs the client's machine. It gets the same feeds from each node that it asks. */
function read(feeds: readonly ReturnType<typeof feed>[]) {
  const machine = fetchEvents({ fleet: FLEET, place: PLACE, verify: verifyP256 });
  const heard = {
    said: feeds.map(({ node, signed }) => ({ node, signed })),
    refused: [],
    feeds: feeds.map(({ node, text }) => ({ node, text, events: parseEvents(text) })),
  };
  let step = machine.next();
  while (!step.done)
    step = machine.next(step.value.kind === 'request' ? { request: feeds[0]?.signed, nonce: NONCE } : heard);
  return step.value;
}
