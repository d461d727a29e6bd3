/** Exports the rules of TPM custody, so that the operator's tools can check a request before a host does. */

export { type Approval, passGate, type WaitProof } from '../custody/gate.ts';
export { adoptedPolicy, type Binding, fixedPolicyDigest, requireUsable } from '../custody/sealed-policy.ts';
export { spareChangeOf } from '../custody/spare.ts';
export type { Slot } from '../custody/state.ts';
export type { Takeover } from '../custody/succession.ts';
