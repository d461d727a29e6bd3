/**
 * The sealed state of a host in TPM custody, and its summary in quotes (docs/spec/custody.md). An image of release
 * 0.4 also reads the state while an upgrade is on trial, so fields may only be added. Pure.
 */
import { hsmLocation } from '#hsm/config';
import {
  type CustodyPolicy,
  type Firmware,
  firmwareId,
  type HeldToken,
  policyDigest,
} from '#protocol/attestation';
import { fail, fromBase64url, type Id, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import type { AnchorState } from '../agent/anchor.ts';
import type { BootTarget } from '../firmware/boot.ts';
import { measurementOf } from '../image/measure.ts';
import type { LogPosition } from './gate.ts';
import { type Binding, type FixedPolicy, fixedPolicyDigest, witnessOf } from './sealed-policy.ts';

const { slot, serial, hardware, pins } = hsmLocation.entries;
/** Where the token is. The PKCS#11 module is part of the image, so the operator cannot name one here. */
export const slotSchema = v.strictObject({
  storage: v.picklist(['hsm', 'disk']),
  label: v.nonEmptyText(32),
  slot,
  serial,
  hardware,
  pins,
});
export type Slot = v.Output<typeof slotSchema>;

/** A token's public keys, in base64url. */
export interface PublicKeys {
  readonly identityKey: string;
  readonly sealingKey: string;
}

export interface OldPins {
  readonly user: string;
  readonly officer?: string | undefined;
}

/**
 * Stored as JSON with these field names. `waysBack` lists the ways in which somebody may still access the token.
 */
export interface CustodyState extends Pick<HeldToken, 'waysBack' | 'isHandedOver' | 'isOwn'> {
  readonly slot: Slot;
  /** The PIN and the key of the token's partition are empty once the host has erased them. */
  readonly pin: string;
  readonly diskKey: string;
  /**
   * The secret that the custodians' cards hold instead of the PIN. It does not open the token, and only shows that
   * they agree to a call.
   */
  readonly approval: string;
  /**
   * Set until the token has its new PINs. Removing it discards the security officer's PIN for good. `terms` is the
   * binding to apply afterwards, if the token already has its keys.
   */
  readonly pending?:
    | { readonly officer: string; readonly old?: OldPins | undefined; readonly terms?: Binding | undefined }
    | undefined;
  readonly bound?: PublicKeys & { readonly terms: FixedPolicy };
  readonly policy?: CustodyPolicy | undefined;
  readonly position?: LogPosition;
  readonly awaitsFirstSpare?: boolean | undefined;
  /** The identity key and the sealing key of the token's only spare, in base64url. */
  readonly spare?: string | undefined;
  /**
   * The keys of a spare that has passed the gate to replace `spare`, and of withdrawn spares. Encoded like `spare`.
   */
  readonly replacement?: string | undefined;
  readonly withdrawn?: readonly string[];
  /** During an upgrade: the PCRs of both images, in base64url. */
  readonly images?: readonly string[] | undefined;
  /**
   * For each of `images`, the digests that it adds to PCR 4. Release 0.4 kept none, and a firmware with the
   * standard boot events needs none.
   */
  readonly programs?: readonly (readonly Id[])[] | undefined;
  /** During a firmware update: the old and the new firmware. */
  readonly firmwares?: readonly Firmware[] | undefined;
  readonly formerImages?: readonly Id[];
  readonly login?: { readonly digest: Id; readonly changes: number; readonly since: string };
  readonly counters: AnchorState;
  /** Set once this token votes as a successor: how many shares of the node's earlier tokens it cannot decrypt. */
  readonly lacking?: number;
  readonly isStopped?: boolean;
  /** Whether the ceremony that retires its fleet has begun to destroy its keys. */
  readonly isRetired?: boolean;
  /** Whether a successor has proven that it can decrypt every share. */
  readonly isRedundant?: boolean;
  /** The signature over `node/destroyed`, in base64url. */
  readonly destroyed?: string;
}

export const isErased = ({ pin }: CustodyState): boolean => pin === '';

/** PKCS#11 does not report a token's class. So it is `device` only if the token's ceremony said so. */
export const classOf = ({ slot: where }: CustodyState): 'device' | 'host' => where.hardware?.class ?? 'host';

/** @throws `not-allowed` */
export const boundOf = ({ bound }: CustodyState): NonNullable<CustodyState['bound']> =>
  bound ?? fail('not-allowed', 'this token belongs to no fleet yet');

/** @throws `not-allowed` */
export const fixedPolicyOf = (state: CustodyState): FixedPolicy => boundOf(state).terms;

/** @throws `not-allowed` */
export const policyOf = ({ policy }: CustodyState): CustodyPolicy =>
  policy ?? fail('not-allowed', 'this token has no sealed policy yet: holdfast appliance policy --key KEY');

const POINT_BYTES = 33;

/** Returns the accepted spare's keys, the only ones that the token will certify. @throws `not-allowed` */
export function spareOf({ spare }: Pick<CustodyState, 'spare'>): {
  identityKey: Uint8Array;
  sealingKey: Uint8Array;
} {
  const keys = fromBase64url(spare ?? fail('not-allowed', 'no spare was accepted'));
  return { identityKey: keys.subarray(0, POINT_BYTES), sealingKey: keys.subarray(POINT_BYTES) };
}

/** Every combination of firmware and image that may unseal the state. */
export function readersOf({ images, programs, firmwares }: CustodyState, running: BootTarget): BootTarget[] {
  if (firmwares !== undefined) return firmwares.map((firmware) => ({ ...running, firmware }));
  return (
    images?.map((pcrs, i) => ({ ...running, imagePcrs: fromBase64url(pcrs), programs: programs?.[i] })) ?? [
      running,
    ]
  );
}

export function statementOf(state: CustodyState): HeldToken {
  const { bound, policy, counters, login, images = [] } = state;
  const phase = state.isStopped ? 'stopped' : 'active';
  return {
    storage: state.slot.storage,
    waysBack: state.waysBack,
    isHandedOver: state.isHandedOver,
    isOwn: state.isOwn,
    bound: bound && { ...bound, terms: fixedPolicyDigest(bound.terms), waitSeconds: bound.terms.waitSeconds },
    unverifiedStarts: counters.unverifiedStarts,
    unverifiedAt: counters.unverified.map(({ at }) => at),
    gate: {
      phase: isErased(state) ? 'erased' : phase,
      tokenClass: classOf(state),
      witness: bound && witnessOf(bound.terms),
      successor: policy?.successors?.at(-1),
      policy: policy && policyDigest(policy),
      awaitsFirstSpare: state.awaitsFirstSpare === true,
      spare: state.spare && toBase64url(spareOf(state).sealingKey),
      images: images.map((pcrs) => measurementOf(fromBase64url(pcrs))),
      firmwares: state.firmwares?.map(firmwareId),
      extraStarts: counters.extra?.length,
      resets: counters.resets?.length ?? 0,
      login: login && { changes: login.changes, since: login.since },
    },
  };
}
