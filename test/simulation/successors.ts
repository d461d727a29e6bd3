/**
 * Tokens that are replaced by their spares. The old token is not always destroyed: an adversary may run it
 * beside its successor, with an honest core that hears nothing of the replacement, or that does.
 */
import { concatBytes } from '../../src/protocol/base/bytes.ts';
import {
  INCARNATION_MAX,
  INCARNATION_SHIFT,
  incarnationOf,
  linkStatement,
} from '../../src/protocol/statements/chain.ts';
import { Disk } from './disk.ts';
import { Hand } from './hand.ts';
import { Node } from './node.ts';
import { loseCounters, type Replace } from './resyncs.ts';
import type { Simulation } from './simulation.ts';
import { Token } from './token.ts';

const ROUNDS = 24;

export const startSuccessor: Replace = (node, simulation) => {
  const { keys, fleet, world, plan } = simulation;
  const incarnation = incarnationOf(node) + 1;
  if (incarnation > INCARNATION_MAX) return loseCounters(node, simulation);
  if ('burn' in plan.activity.adversary && world.chance.happens(0.7)) runOldToken(node, simulation);
  if (world.chance.happens(0.5)) forkLater(node, simulation);
  const key = keys.make(`identity ${node.position} ${incarnation}`);
  const link = node.key.sign(linkStatement(fleet.id, node.id, incarnation, key.publicKey));
  node.chain = concatBytes(node.chain ?? new Uint8Array(), key.publicKey, link);
  node.key = key;
  node.token = Object.assign(new Token(), {
    sequence: BigInt(incarnation) << INCARNATION_SHIFT,
    quarantined: true,
  });
  node.disk = new Disk();
  if (incarnation > 1) simulation.eventLog.count('successor replaced');
};

/** Uses each number twice: with the old token and one half of the others, and with the successor and the rest. */
function runOldToken(node: Node, simulation: Simulation): void {
  const { world, nodes, fleet, eventLog, place } = simulation;
  const old = new Node(simulation, node.fleetNode, node.key, node.position);
  Object.assign(old, node.snapshot(), { chain: node.chain, isCutOff: world.chance.happens(0.7) });
  const hand = new Hand(simulation, place);
  const round = (left: number): void => {
    if (left === 0 || simulation.quiet) return old.retire();
    world.after(world.chance.between(300, 3000), () => round(left - 1));
    const target = hand.target();
    if (target === undefined) return;
    eventLog.count(node.votes ? 'old token asked beside a voting successor' : 'old token asked');
    const others = world.chance.shuffled(nodes.filter((one) => one !== node));
    for (const half of [
      [old, ...others.slice(0, fleet.quorum - 1)],
      [node, ...others.slice(fleet.quorum - 1)],
    ]) {
      const guess = { ...target, attempt: target.tried + 1, element: hand.newElement() };
      hand.askVotes(half, guess);
      world.after(60, () => hand.redeem([old, ...nodes], guess));
    }
  };
  world.after(world.chance.between(0, 4000), () => {
    if (!simulation.quiet) old.start();
    round(ROUNDS);
  });
}

/** Once the successor votes, its retired token signs a second and longer chain, whose last token says hello. */
function forkLater(node: Node, simulation: Simulation): void {
  const { keys, fleet, world, eventLog } = simulation;
  let { key, chain = new Uint8Array() } = node;
  for (const incarnation of [1, 2].map((more) => incarnationOf(node) + more)) {
    const next = keys.make(`stray ${node.position} ${incarnationOf(node)} ${incarnation}`);
    chain = concatBytes(
      chain,
      next.publicKey,
      key.sign(linkStatement(fleet.id, node.id, incarnation, next.publicKey)),
    );
    key = next;
  }
  world.after(world.chance.between(5000, 20_000), () => {
    if (simulation.quiet || !node.votes || incarnationOf({ chain }) > INCARNATION_MAX) return;
    eventLog.count('second chain');
    const stray = new Node(simulation, node.fleetNode, key, node.position);
    const token = Object.assign(new Token(), {
      sequence: BigInt(incarnationOf({ chain })) << INCARNATION_SHIFT,
      quarantined: true,
    });
    Object.assign(stray, { chain, token }).start();
    world.after(3000, () => stray.retire());
  });
}
