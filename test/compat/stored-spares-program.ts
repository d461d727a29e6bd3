/**
 * Lets spares take the place of dead tokens, as `holdfast dev start-spare` does. That command would also start the
 * nodes, at today's time and not at the fixture's.
 *
 *   node stored-spares-program.ts FLEET NODE...
 */
import { resolve } from 'node:path';
import { Site } from '../../src/operator/dev/fleet/spare-ceremony.ts';
import { requireParameters } from '../../src/operator/local/layout.ts';

const [fleet = '', ...names] = process.argv.slice(2);
const parameters = requireParameters(fleet);
for (const node of parameters.nodes.filter(({ name }) => names.includes(name)))
  await new Site(resolve(fleet), parameters, node).holdCeremony(false, () => undefined);
