/** The guess limit, its delays and the rules for passkeys hold against hostile servers. Service need not. */
import { test } from 'vitest';
import { explore, plansOf } from './explore.ts';
import { TRICKS } from './hostile-servers.ts';
import type { Plan } from './plan.ts';
import { SEEDS } from './run.ts';

/** The seeds whose adversary has the login and repeats, mixes and forges messages, with honest tokens. */
const plans = plansOf(['lying coordinators'], (plan): Plan => {
  const lying = Array.from({ length: plan.size }, (_, i) => i);
  return { ...plan, lying, restores: true, tokenClass: plan.seed % 2 === 0 ? 'host' : 'device' };
});

test('hostile servers at all nodes get no answer that no token counted', async () => {
  const expected = [
    ...TRICKS.map((trick) => `server: ${trick}`),
    'owner: recover opened',
    'adversary: redeem',
  ];
  await explore(plans, Math.max(16, SEEDS / 10), expected, () => ({ hostileServers: true }));
}, 1_800_000);
