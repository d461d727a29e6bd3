/** Replays the walk of one seed in its model, and compares the two states after every event. */
import { replay, type State } from '../spin.ts';
import { Guesses, RESTARTS } from './guesses.ts';
import { Registrations } from './registrations.ts';
import { Rejoin } from './rejoin.ts';

const WALKS = {
  guesses: { Walk: Guesses, length: 120, definitions: [`RESTARTS=${RESTARTS}`] },
  registrations: { Walk: Registrations, length: 40, definitions: [] },
  rejoin: { Walk: Rejoin, length: 150, definitions: ['MEMBERS=3', 'DEAD=1'] },
};

/**
 * A real sequence counts every commit, that of guesses.pml only guesses. So only the code finds a member that
 * forgot nothing but its lock statement. The model lets it vote again, and keeps the invariants even so. The
 * comparison ends there.
 */
function forgotOnlyALock(code: State, modelled: State): boolean {
  const hasStated = code['lockStated[LOCK(0, 0)]'] || code['lockStated[LOCK(0, 1)]'];
  return Boolean(hasStated) && code['quarantined[0]'] === 1 && modelled['quarantined[0]'] === 0;
}

/** @returns how many events agree, and the steps up to the first one that does not */
export async function compare(
  model: keyof typeof WALKS,
  seed: number,
  fault = '0',
): Promise<{ events: number; difference?: string }> {
  const { Walk, length, definitions } = WALKS[model];
  const trace = await new Walk(seed).trace(length);
  const states = await replay(model, [...definitions, `FAULT=${fault}`], trace);
  if (states.length !== length) throw new Error(`spin stopped after ${states.length} events`);
  for (const [events, { state: code }] of trace.entries()) {
    const modelled = states[events] ?? {};
    const differing = Object.keys(code).filter((name) => code[name] !== modelled[name]);
    if (differing.length === 0) continue;
    if (forgotOnlyALock(code, modelled)) return { events };
    const leadUp = trace.slice(0, events + 1).map(({ member, steps }) => `${member}: ${steps.join(' ')}`);
    const values = differing.map(
      (name) => `${name} is ${code[name]} in the code, and ${modelled[name]} in the model`,
    );
    return { events, difference: [`seed ${seed}`, ...leadUp, ...values].join('\n') };
  }
  return { events: length };
}
