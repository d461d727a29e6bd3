/** Holds the product against the model for one story, on a fleet of its own. */
import '../client/fast-signatures.ts';
import { Module } from '../../src/hsm/pkcs11/binding/pkcs11.ts';
import { SOFTHSM } from '../hsm/pkcs11/softhsm.ts';
import { Disaster } from '../node/snapshot/disaster.ts';
import { Operator } from './operator.ts';
import { Owner } from './owner.ts';
import type { Step } from './stories.ts';

export async function play(size: number, steps: readonly Step[]): Promise<void> {
  const disaster = await Disaster.prepare(Array(size).fill('spare'), 2);
  const operator = new Operator(disaster);
  const names = new Set(steps.flatMap((step) => ('user' in step ? step.user : [])));
  const owners = new Map([...names].map((name) => [name, new Owner(disaster.fleet, name)]));
  const log: string[] = [];
  try {
    for (const step of steps) {
      log.push(`\n${JSON.stringify(Object.values(step))}`);
      if ('user' in step) {
        const owner = owners.get(step.user)!;
        log.push((await owner.act(step)) ?? 'skipped');
        await owner.check();
        continue;
      }
      const effect = await operator.cause(step);
      if (effect === undefined) log.push('skipped');
      else for (const owner of owners.values()) await owner.undergo(effect);
    }
    for (const [user, owner] of owners) await owner.act({ user, device: 'new', action: 'recover' });
  } catch (cause) {
    throw new Error(`the product and the model differ after:${log.join(' ')}`, { cause });
  } finally {
    for (const site of disaster.running) await disaster.fleet.first.stop(site);
    // SoftHSM reads the next fleet's configuration only when it starts.
    new Module(SOFTHSM).finalize();
    await disaster.fleet.first.close();
  }
}
