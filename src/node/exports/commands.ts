/** The commands that run a node and its token exchange, and check releases. */
import type { Commands } from '#platform/output';

export const nodeCommands: Commands = {
  node: { about: 'run one vault node', load: async () => (await import('../cli/node.ts')).nodeCommands() },
  release: {
    about: 'check a release',
    load: async () => (await import('../cli/release.ts')).releaseCommands(),
  },
  exchange: {
    about: 'exchange OpenID logins for access tokens',
    load: async () => (await import('../cli/exchange.ts')).exchangeCommands(),
  },
};
