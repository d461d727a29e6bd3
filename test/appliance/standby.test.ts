/**
 * Tests how a host admits changes, and how the log admits its policy, before and after the standby witness takes
 * over.
 */
import './model/faults.ts';
import { expect, test } from 'vitest';
import { REFUSALS } from '../../src/appliance/custody/refusals.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { withSuccessor } from '../../src/protocol/trust/changes.ts';
import { openRoot } from '../../src/protocol/trust/root-chain.ts';
import { evaluatePolicy } from '../../src/transparency/witness/admission/policy.ts';
import { imageChange, ModelFleet, newHost, nonceOf, offerSpare, SECOND, spareChange } from './model/fleet.ts';
import { HONEST, leafOf } from './model/log.ts';
import { loseWitness, STANDBY_ID, statementsOf, WITH_STANDBY } from './model/standby.ts';

test("after the standby witness's takeover, a change must wait again, and the site can still get a spare and serve", async () => {
  const fleet = await ModelFleet.make({ policy: WITH_STANDBY });
  const { host, log } = fleet;
  const change = imageChange(SECOND);
  const admit = async (from = log) =>
    host.agent.ask('admitImage', {
      image: SECOND.measurement,
      proof: await from.proof(fleet.idOf(change), await nonceOf(host)),
    });
  await fleet.waited(change);
  loseWitness(fleet);
  await fleet.list(change);
  await expect(admit()).rejects.toThrow(REFUSALS.otherWitness);

  await host.agent.ask('replaceWitness', await statementsOf(HONEST.cosigners));
  await host.boot();
  expect(host.held?.gate?.successor).toBe(STANDBY_ID);
  await expect(admit(log.fork(HONEST))).rejects.toThrow(REFUSALS.otherWitness);
  await expect(admit()).rejects.toThrow(REFUSALS.witnessWait);
  await fleet.wait();
  await admit();

  const spare = await fleet.newSpare();
  await offerSpare(host, spare, await fleet.waited(spareChange(host, spare)));
  await host.agent.install(fleet.settings(fleet.sites[0]));
});

test("a token that enters TPM custody after the standby witness's takeover trusts only the standby", async () => {
  const fleet = await ModelFleet.make({ policy: WITH_STANDBY });
  loseWitness(fleet);
  const host = await newHost({ taking: { old: { user: 'old', officer: 'old' } } });
  await host.call('bind', fleet.binding);
  await expect(fleet.grantStart(host, 1, fleet.log.fork(HONEST))).rejects.toThrow(REFUSALS.otherWitness);
  await fleet.admitFirmware(2, host);
});

test('the witness refuses an entry whose policy names another standby, or claims a takeover too early', async () => {
  const fleet = await ModelFleet.make({ policy: WITH_STANDBY });
  const context = {
    nowMs: 0,
    verify: verifyP256,
    measurements: undefined,
    attestationRoots: new Map(),
    fetched: undefined,
  };
  const ruling = (policy: object, admitted = fleet.log.entries) => {
    const { items } = evaluatePolicy(leafOf(fleet.entry([], { policy })), {
      ...context,
      admitted,
      root: openRoot(fleet.log.root),
    });
    return items.find(({ item }) => item === 'changes');
  };
  const taken = withSuccessor(WITH_STANDBY, STANDBY_ID);
  for (const first of [WITH_STANDBY, taken]) expect(ruling(first, [])?.words).toContain('another standby');
  expect(ruling(taken)?.words).toContain('a standby has replaced this witness');
  loseWitness(fleet);
  expect(ruling({ ...taken, threshold: 2 })?.words).toContain('did not wait');
  expect(ruling(taken)?.result).toBe('passed');
});
