/**
 * What an operator of nodes on hosts goes through: power cuts of the whole fleet in which unsynced tokens
 * lose their last start, restarts and upgrades in a row, broken disks, and nodes that never come back.
 */
import { type Node, RELEASES } from './node.ts';
import type { Simulation } from './simulation.ts';

export function scheduleBadDays(simulation: Simulation): void {
  const { world, plan, nodes } = simulation;
  for (const position of plan.lost) {
    world.after(world.chance.between(3_000, plan.lengthMs), () => lose(simulation, nodes[position] as Node));
  }
  const again = () => {
    world.after(world.chance.between(2_000, 15_000), () => {
      if (simulation.quiet) return;
      const what = world.chance.weighted({ 'power cut': 4, restart: 3, upgrade: 2, 'lost store': 3 });
      if (what === 'power cut') cutPower(simulation);
      else if (what === 'lost store') loseStore(simulation, world.chance.pick(simulation.nodes));
      else restartAll(simulation, what === 'upgrade');
      again();
    });
  };
  again();
}

function lose(simulation: Simulation, node: Node): void {
  if (simulation.quiet) return;
  // Dead nodes and unhealed stores together are no more than the fleet tolerates.
  if (simulation.nodes.some(({ healing }) => healing)) {
    simulation.world.after(5_000, () => lose(simulation, node));
    return;
  }
  simulation.eventLog.count('node lost for good');
  simulation.eventLog.tell(node.name, () => 'is lost for good');
  simulation.lost.add(node);
  node.kill();
  if (simulation.plan.readmits)
    simulation.world.after(simulation.world.chance.between(1_000, 20_000), () => readmit(simulation));
}

/** The operator's act: it states lost nodes as absent, and all others vote again. */
export function readmit(simulation: Simulation): void {
  simulation.acts += 1;
  simulation.checks.acts += 1;
  simulation.eventLog.count('members readmitted');
  simulation.eventLog.tell('operator', () => `readmits all that live, entry ${simulation.acts}`);
  simulation.absent = new Set(simulation.lost);
  for (const node of simulation.nodes) if (node.alive) node.core.entryChanged();
}

function cutPower(simulation: Simulation): void {
  const { world, eventLog, nodes } = simulation;
  eventLog.count('power cut');
  eventLog.tell('world', () => 'the power goes');
  for (const node of nodes) if (node.alive) simulation.killed(node, world.chance.happens(0.7));
}

/**
 * The disk of one node breaks. The token survives, and the node reads the others' records before it votes.
 */
function loseStore(simulation: Simulation, node: Node): void {
  const { nodes, fleet, lost, plan, eventLog } = simulation;
  const gone = lost.size + plan.compromised.length;
  if (lost.has(node) || nodes.some(({ healing }) => healing) || gone >= fleet.nodes.length - fleet.quorum)
    return;
  eventLog.count('store lost');
  eventLog.tell(node.name, () => 'loses its store');
  simulation.killed(node);
  node.loseDisk();
}

/** Restarts all nodes in any order, each as soon as the previous one is up, or sooner. */
function restartAll(simulation: Simulation, upgrade: boolean): void {
  const { world, eventLog, nodes } = simulation;
  eventLog.count(upgrade ? 'rolling upgrade' : 'rolling restart');
  const current = nodes[0]?.measurement === RELEASES[0] ? RELEASES[1] : RELEASES[0];
  for (const [i, node] of world.chance.shuffled(nodes).entries()) {
    if (upgrade) node.measurement = current;
    world.after(
      i * world.chance.between(50, 4_000) + 1,
      () => node.alive && !simulation.quiet && simulation.killed(node),
    );
  }
}
