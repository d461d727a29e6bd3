/** Faults in the services beside the nodes. */

import { stop } from '../../../src/operator/dev/fleet/processes.ts';
import { memberOf, requireLayout } from '../../../src/operator/local/layout.ts';
import type { Fault, FaultTable } from './inject.ts';

export const SERVICE_FAULTS: FaultTable = {
  'account service away': away('accounts'),
  'witness away': away('witness'),
  'event service away': {
    weight: 1,
    inject: async ({ cluster: { events } }) => {
      await events.kill();
      return () => events.restart();
    },
  },
};

/** @param name of a program that belongs to the fleet, but is not a node */
function away(name: string): Fault {
  return {
    weight: 1,
    inject: async ({ cluster: { fleet } }) => {
      await stop(memberOf(requireLayout(fleet.folder), name), true);
      // On a busy machine the first try may take too long.
      return () => fleet.startAs(name).catch(() => fleet.startAs(name));
    },
  };
}
