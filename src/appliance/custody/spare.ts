/**
 * Checks a spare's quote. A spare decrypts all shares of its site, so its host must be as well protected as the
 * site's. Pure.
 */
import type { Attested, HeldToken, SpareChange } from '#protocol/attestation';
import { fail, type Id } from '#protocol/base';
import { refuseUnless } from './refusals.ts';

/** @param own this host's token, as its quotes describe it @param image the measurement of the running image */
export function requireFitSpare(
  { image: booted, custody: spare }: Attested,
  own: HeldToken,
  image: Id,
): void {
  refuseUnless(booted === image, 'spareImage');
  if (spare?.bound === undefined) return fail('not-allowed', "the spare's host has no finished token");
  refuseUnless(spare.isOwn, 'spareState');
  refuseUnless(spare.bound.terms === own.bound?.terms, 'spareFixedPolicy');
  refuseUnless(spare.gate?.policy === own.gate?.policy, 'sparePolicy');
  const { phase, spare: next, awaitsFirstSpare } = spare.gate ?? {};
  refuseUnless(phase === 'active' && next === undefined && !awaitsFirstSpare, 'spareUsed');
  // Whoever had the PIN before a handover to TPM custody may have put their own keys into the token. A security
  // officer could do the same, so a handover counts as the residual access `officer`.
  const residualAccess = spare.isHandedOver ? [...spare.waysBack, 'officer' as const] : spare.waysBack;
  const further = residualAccess.filter((access) => !own.waysBack.includes(access));
  refuseUnless(further.length === 0, 'spareAccess', { further: further.join(', ') });
}

type Machine = Pick<SpareChange, 'attestationKey' | 'endorsement' | 'firmware' | 'firmwarePrograms'>;

/**
 * Describes the spare as the change that the log must list. @param certifier the identity key of the site's token
 */
export function spareChangeOf(
  certifier: string,
  { attestationKey, endorsement, firmware, firmwarePrograms = [] }: Machine,
  held: HeldToken | undefined,
): SpareChange {
  if (!held?.bound || !held.gate) return fail('not-allowed', "the spare's host has no finished token");
  const { identityKey, sealingKey } = held.bound;
  const { storage, waysBack: residualAccess } = held;
  const { tokenClass } = held.gate;
  return {
    kind: 'spare',
    certifier,
    identityKey,
    sealingKey,
    storage,
    tokenClass,
    waysBack: residualAccess,
    attestationKey,
    endorsement,
    firmware,
    ...(firmwarePrograms.length > 0 && { firmwarePrograms }),
  };
}
