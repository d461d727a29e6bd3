/** The parts of a node's health that say nothing of interest. */
export const calm = {
  tenants: { accountServices: () => [], notices: () => [] },
  clock: Date.now,
  stopping: () => false,
  deaf: () => undefined,
  clocks: { aheadMs: new Map() },
  names: new Map(),
  logOutput: { dropped: 0 },
  publication: { served: undefined },
  surroundings: {
    certificate: { endsMs: 4e12, lifeMs: 1, isShown: true },
    diskFreeBytes: 1e9,
    descriptorsUsed: 0,
  },
};
