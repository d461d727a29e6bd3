/**
 * Import it first. It lets a test put the faults of release 0.4 back into the real code, and replaces the one call of
 * tpm2-tools that is outside of the class `Tpm`.
 */
import '../../client/fast-signatures.ts';
import { vi } from 'vitest';

export const FAULTS = [
  'authenticates only the disk key',
  'lets no spare wait',
  "believes the cosigners in the caller's root",
  'lets a bare hash wait',
  'takes an old proof of a wait',
  'draws the PIN from any alphabet',
  'lets a replaced host go on',
  "takes the operator's word for the loss of the witness",
  'leaves spares and replaced hosts out of the bound',
] as const;

const shared = vi.hoisted(() => ({
  fault: '' as string,
  credentials: [] as { to: object; secret: Uint8Array }[],
}));
export const { credentials } = shared;

export function plant(fault: (typeof FAULTS)[number] | 'none'): void {
  shared.fault = fault;
}

vi.mock(import('../../../src/appliance/tpm/endorsement.ts'), async (original) => ({
  ...(await original()),
  makeCredential: async (to, secret) => Buffer.from(`${shared.credentials.push({ to, secret }) - 1}`),
}));

vi.mock(import('../../../src/appliance/custody/origin.ts'), async (original) => {
  const real = await original();
  const isPlanted = () => shared.fault === 'authenticates only the disk key';
  const macOf = (diskKey: string, key: Uint8Array | undefined) =>
    JSON.parse(real.encodeState({ diskKey, isOwn: true } as never, key)).origin;
  return {
    encodeState: (state, key) =>
      isPlanted()
        ? JSON.stringify({ origin: macOf(state.diskKey, key), ...state })
        : real.encodeState(state, key),
    decodeState: (text, key) => {
      const state = JSON.parse(text);
      return isPlanted()
        ? { ...state, isOwn: state.origin === macOf(state.diskKey, key) }
        : real.decodeState(text, key);
    },
  };
});

vi.mock(import('../../../src/appliance/custody/machine.ts'), async (original) => {
  const real = await original();
  const { generatePin } = await import('../../../src/hsm/pin/generate.ts');
  const transition: typeof real.transition = (host, event, nowMs) => {
    if (shared.fault === 'lets no spare wait' && event.kind === 'accept-spare' && host.sealed)
      return real.transition({ ...host, sealed: { ...host.sealed, awaitsFirstSpare: true } }, event, nowMs);
    const next = real.transition(host, event, nowMs);
    if (shared.fault === 'draws the PIN from any alphabet' && event.kind === 'take')
      return { ...next, sealed: { ...next.sealed!, pin: generatePin(event.random, event.slot.pins) } };
    return next;
  };
  return { ...real, transition };
});

vi.mock(import('../../../src/appliance/custody/gate.ts'), async (original) => {
  const real = await original();
  const passGate: typeof real.passGate = (gate, change, proof) => {
    if (shared.fault !== "believes the cosigners in the caller's root")
      return real.passGate(gate, change, proof);
    const cosigners = JSON.parse(proof.root).signed.holdfast.thirdParties;
    return real.passGate({ ...gate, policy: { ...gate.policy, cosigners } }, change, proof);
  };
  return { ...real, passGate };
});

vi.mock(import('../../../src/appliance/custody/refusals.ts'), async (original) => {
  const real = await original();
  const skipped: Record<string, string[]> = {
    'takes an old proof of a wait': ['staleHead', 'behindPosition', 'formerImage'],
    'lets a replaced host go on': ['stopped'],
    "takes the operator's word for the loss of the witness": ['notReplaced'],
  };
  const refuseUnless: typeof real.refuseUnless = (holds, rule, evidence) =>
    real.refuseUnless(holds || skipped[shared.fault]?.includes(rule) === true, rule, evidence);
  return { ...real, refuseUnless };
});

vi.mock(import('../../../src/transparency/rules/changes.ts'), async (original) => {
  const real = await original();
  return {
    ...real,
    checkChanges: (...args) =>
      shared.fault === 'lets a bare hash wait' ? undefined : real.checkChanges(...args),
  };
});

vi.mock(import('../../../src/transparency/audit/guess-bound.ts'), async (original) => {
  const real = await original();
  const isPlanted = () => shared.fault === 'leaves spares and replaced hosts out of the bound';
  return {
    ...real,
    guessBound: (fleet) => ({ ...real.guessBound(fleet), ...(isPlanted() && { ever: 10 }) }),
  };
});

// Most of the time would go into checking the same curve points again.
vi.mock(import('../../../src/protocol/fleet/entry.ts'), async (original) => {
  const real = await original();
  return { ...real, parseEntry: memoised(real.parseEntry) };
});
vi.mock(import('../../../src/protocol/tlog/vkey.ts'), async (original) => {
  const real = await original();
  return { ...real, parseVkey: memoised(real.parseVkey) };
});

function memoised<T>(parse: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => known.get(text) ?? known.set(text, parse(text)).get(text)!;
}
