/**
 * The state machine of TPM custody (docs/spec/custody.md, "Transitions"). It alone decides what a host may do with
 * its token. agent/custody-driver.ts seals each new state before it acts on it. Pure.
 */
import {
  type Change,
  type CustodyPolicy,
  type Firmware,
  firmwareId,
  isNextPolicy,
  parseQuote,
  policyDigest,
  programsIn,
  verifyQuote,
} from '#protocol/attestation';
import { concatBytes, fail, fromBase64url, type Id, toBase64url } from '#protocol/base';
import { successionFileName } from '#protocol/spares';
import { hash, verifyP256 } from '#protocol/statements';
import type { WithdrawalVotes } from '#protocol/votes';
import type { AnchorState } from '../agent/anchor.ts';
import type { BootTarget } from '../firmware/boot.ts';
import { measurementOf } from '../image/measure.ts';
import type { Settings } from '../settings/settings.ts';
import { attestationKeyOf, type Endorsement, isEndorsed, parseCertificate } from '../tpm/endorsement.ts';
import { firstState, type NewToken } from './first-state.ts';
import { type Approval, type Gate, openApproval, passGate, replaceWitness, type WaitProof } from './gate.ts';
import { refuseUnless } from './refusals.ts';
import {
  adoptedPolicy,
  type Binding,
  fixedPolicyDigest,
  fleetOf,
  openWitnessedRoot,
  requireUsable,
  requireWithin,
} from './sealed-policy.ts';
import { requireFitSpare, spareChangeOf } from './spare.ts';
import {
  boundOf,
  type CustodyState,
  classOf,
  fixedPolicyOf,
  type PublicKeys,
  policyOf,
  statementOf,
} from './state.ts';
import { requireTakeover, type Takeover, tokenLineageOf } from './succession.ts';
import { afterWithdrawal, requireNoneWithdrawn, requireReplaceable } from './withdrawal.ts';

/** The state of a host since its boot. Only `sealed` survives a restart. */
export interface Host extends BootTarget {
  readonly sealed?: CustodyState;
  readonly nonce?: Expiring | undefined;
  /** The image that has passed the gate (gate.ts), and may be staged until it expires. */
  readonly admitted?: Expiring | undefined;
  readonly admittedFirmware?: Firmware | undefined;
  /** The challenge to a spare's TPM. Its value is the secret that only that TPM can decrypt. */
  readonly challenge?: (Endorsement & Expiring) | undefined;
}

interface Expiring {
  readonly value: Id;
  readonly untilMs: number;
}

/**
 * How long a nonce is valid. Without a limit, the operator could get the witness's signature, let the change be
 * withdrawn, and use the signature when nobody watches any more.
 */
export const NONCE_MS = 10 * 60_000;
/** How long an image may be staged after it has passed the gate. Long enough to upload it. */
export const ADMISSION_MS = 50 * 60_000;

/**
 * The public keys that the driver read from the token. `spare` holds the keys of a spare that this token certified
 * before it was handed over to TPM custody.
 */
export type TokenContents = PublicKeys & { readonly spare: string | undefined };

export type Event =
  | ({ readonly kind: 'take' } & NewToken)
  | { readonly kind: 'taken'; readonly isSimulated: boolean; readonly contents: TokenContents | undefined }
  | { readonly kind: 'approve'; readonly approval: string }
  | { readonly kind: 'create' }
  | { readonly kind: 'bind'; readonly binding: Binding; readonly contents: TokenContents }
  | { readonly kind: 'adopt'; readonly root: string }
  | { readonly kind: 'serve'; readonly settings: Settings; readonly time: string }
  | { readonly kind: 'count'; readonly change: (counters: AnchorState) => AnchorState }
  | { readonly kind: 'nonce'; readonly nonce: Id }
  | { readonly kind: 'admit-image'; readonly image: Id; readonly proof: WaitProof }
  | { readonly kind: 'stage'; readonly imagePcrs: Uint8Array; readonly programs: readonly Id[] }
  | { readonly kind: 'settle' }
  | { readonly kind: 'admit-firmware'; readonly firmware: Firmware; readonly proof: WaitProof }
  | { readonly kind: 'stage-firmware' }
  | { readonly kind: 'settle-firmware'; readonly firmware: Id }
  | { readonly kind: 'extra-start'; readonly number: number; readonly approval: Approval }
  | { readonly kind: 'change-policy'; readonly policy: CustodyPolicy; readonly proof: WaitProof }
  | { readonly kind: 'replace-witness'; readonly statements: readonly string[] }
  | { readonly kind: 'challenge'; readonly spare: Endorsement; readonly vendors: string; readonly secret: Id }
  | {
      readonly kind: 'accept-spare';
      readonly quote: string;
      readonly proof: WaitProof | undefined;
      readonly replaces?: string | undefined;
    }
  | { readonly kind: 'withdraw-spare'; readonly succession: string; readonly votes: WithdrawalVotes }
  | { readonly kind: 'took-over'; readonly lacking: number }
  | { readonly kind: 'replaced'; readonly succession: string; readonly takeover: Takeover }
  | { readonly kind: 'destroyed'; readonly signature: string }
  | { readonly kind: 'erase' }
  | { readonly kind: 'stop' }
  | { readonly kind: 'destroy-data' };
type EventOf<Kind> = Extract<Event, { kind: Kind }>;

/** The changes that an event makes to the sealed state, and to the agent's in-memory state. */
type Update = Partial<CustodyState> & { readonly memory?: Omit<Host, keyof BootTarget | 'sealed'> };

interface Context extends Host {
  readonly sealed: CustodyState;
  readonly nowMs: number;
}

/** @throws `missing` */
export const sealedOf = ({ sealed }: Host): CustodyState =>
  sealed ?? fail('missing', 'this appliance holds no token, or its TPM does not release it');

/**
 * Applies an event to the host's state.
 * @param nowMs monotonic time, because the operator can set the wall clock
 * @returns the next state. Its `sealed` is the same object if nothing has to be sealed.
 * @throws if the event is refused. Nothing changes then.
 */
export function transition(host: Host, event: Event, nowMs: number): Host {
  if (event.kind === 'take') {
    refuseUnless(host.sealed === undefined, 'occupied');
    // Check the policy before the PINs change. A refusal after that would leave the token with new PINs, and unbound.
    if (event.binding?.policy) requireUsable(event.binding.policy);
    return { ...host, sealed: firstState(event) };
  }
  const sealed = sealedOf(host);
  const { memory, ...changed } = updateOf({ ...host, sealed, nowMs }, event);
  const isSame = Object.entries(changed).every(
    ([name, value]) => sealed[name as keyof CustodyState] === value,
  );
  return { ...host, ...memory, sealed: isSame ? sealed : { ...sealed, ...changed } };
}

function updateOf(host: Context, event: Exclude<Event, { kind: 'take' }>): Update {
  const { sealed, nowMs } = host;
  switch (event.kind) {
    case 'taken':
      return taken(sealed, event);
    case 'approve':
      return { approval: event.approval };
    case 'create':
      // Refuse for a token that is bound to a fleet: operator and custodians could create empty counters, and so
      // reset all guess counts.
      refuseUnless(sealed.bound === undefined, 'complete');
      return {};
    case 'bind':
      return bind(sealed, event);
    case 'adopt':
      return adopt(sealed, event);
    case 'serve':
      return serve(sealed, event);
    case 'count':
      return { counters: event.change(sealed.counters) };
    case 'nonce':
      return { memory: { nonce: { value: event.nonce, untilMs: nowMs + NONCE_MS } } };
    case 'admit-image':
      return admitImage(host, event);
    case 'stage':
      return stage(host, event);
    case 'settle':
      return { images: undefined, programs: undefined };
    case 'admit-firmware':
      return admitFirmware(host, event);
    case 'stage-firmware':
      return stageFirmware(host);
    case 'settle-firmware':
      refuseUnless(event.firmware === firmwareId(host.firmware), 'otherFirmware');
      return { firmwares: undefined };
    case 'extra-start':
      return approveExtraStart(host, event);
    case 'change-policy':
      return changePolicy(host, event);
    case 'replace-witness':
      return { policy: replaceWitness(fixedPolicyOf(sealed), policyOf(sealed), event.statements) };
    case 'challenge':
      return challenge(host, event);
    case 'accept-spare':
      return acceptSpare(host, event);
    case 'withdraw-spare':
      return afterWithdrawal(sealed, tokenLineageOf(sealed, event.succession), event.votes);
    case 'took-over':
      return { lacking: event.lacking };
    case 'replaced':
      requireNoneWithdrawn(sealed, tokenLineageOf(sealed, event.succession));
      requireTakeover(tokenLineageOf(sealed, event.succession), event.takeover);
      return { ...stop(sealed), isRedundant: sealed.isRedundant || event.takeover.lacking === 0 };
    case 'destroyed':
      refuseUnless(sealed.isRedundant === true, 'sharesLacking');
      return { destroyed: event.signature };
    case 'erase':
      refuseUnless(sealed.destroyed !== undefined, 'notDestroyed');
      return { pin: '', diskKey: '' };
    case 'stop':
      return sealed.bound ? { ...stop(sealed), isRetired: true } : {};
    case 'destroy-data':
      // Otherwise operator and custodians could destroy the counters of a node that still runs, and it would count
      // all guesses from zero.
      refuseUnless(sealed.bound === undefined || sealed.isStopped === true, 'notStopped');
      return {};
  }
}

function taken(
  { pending, slot, waysBack: residualAccess }: CustodyState,
  { isSimulated, contents }: EventOf<'taken'>,
): Update {
  // A software token outside the encrypted partition is a folder that the operator can copy.
  const copies = isSimulated && slot.storage === 'hsm' ? (['copies'] as const) : [];
  return {
    ...(pending?.terms && contents && boundTo({ ...pending.terms, awaitsFirstSpare: false }, contents)),
    waysBack: [...residualAccess, ...copies],
    pending: undefined,
  };
}

function boundTo(
  { policy, awaitsFirstSpare, ...fixedPolicy }: Binding,
  { spare, ...keys }: TokenContents,
): Update {
  return { bound: { terms: fixedPolicy, ...keys }, policy, awaitsFirstSpare, spare };
}

function bind(sealed: CustodyState, { binding, contents }: EventOf<'bind'>): Update {
  const { bound, policy } = sealed;
  if (bound !== undefined) {
    const isSamePolicy =
      (policy && policyDigest(policy)) === (binding.policy && policyDigest(binding.policy));
    refuseUnless(
      fixedPolicyDigest(bound.terms) === fixedPolicyDigest(binding) && isSamePolicy,
      'otherSealedPolicy',
    );
    return {};
  }
  refuseUnless(sealed.isOwn, 'foreignState');
  if (binding.policy) requireUsable(binding.policy);
  if (binding.awaitsFirstSpare) {
    const firstTokens = fleetOf(binding).nodes.map(({ identityKey }) => toBase64url(identityKey));
    refuseUnless(firstTokens.includes(contents.identityKey), 'notFirstToken');
  }
  return boundTo(binding, contents);
}

function adopt(sealed: CustodyState, { root }: EventOf<'adopt'>): Update {
  const fixedPolicy = fixedPolicyOf(sealed);
  refuseUnless(sealed.policy === undefined, 'adopted');
  // Refuse during an upgrade: the image of release 0.4 could still read the state, and would ignore the policy.
  refuseUnless(sealed.images === undefined, 'onTrial');
  const policy = adoptedPolicy(fixedPolicy, openWitnessedRoot(root, fixedPolicy));
  requireUsable(policy);
  return { policy };
}

function serve(sealed: CustodyState, { settings, time }: EventOf<'serve'>): Update {
  const { config, files, login } = settings;
  refuseUnless(!sealed.isStopped, 'stopped');
  refuseUnless(config.token.label === sealed.slot.label, 'otherLabel', { holds: sealed.slot.label });
  requireWithin(settings, sealed.pending?.terms ?? fixedPolicyOf(sealed));
  const file = files[successionFileName(config.self)];
  if (sealed.bound && file !== undefined) {
    // The token's class in this file is not signed. If the operator could claim `device`, the core would not anchor
    // its counters, and the operator could roll them back unnoticed.
    const claimed = tokenLineageOf(sealed, file).own.token?.class;
    refuseUnless(claimed !== 'device' || classOf(sealed) === 'device', 'otherClass');
  }
  if (login.digest === sealed.login?.digest) return {};
  const changes = sealed.login ? sealed.login.changes + 1 : 0;
  return { login: { digest: login.digest, changes, since: time }, awaitsFirstSpare: false };
}

function stop({ images, policy }: CustodyState): Update {
  // During an upgrade from release 0.4, the old image can still read the state. It would ignore `isStopped`, and
  // run the node.
  refuseUnless(images === undefined || policy !== undefined, 'onTrial');
  return { isStopped: true };
}

const refuseWithoutProof = ({ kind }: Change): never =>
  fail('not-allowed', `this ${kind} must wait in the log: ask for a nonce, and bring the proof`);

function gateFor({ sealed, nonce, nowMs }: Context, change: Change): Gate {
  const fixedPolicy = fixedPolicyOf(sealed);
  const policy = policyOf(sealed);
  const { value, untilMs } = nonce ?? refuseWithoutProof(change);
  refuseUnless(nowMs <= untilMs, 'staleNonce');
  return { fixedPolicy, policy, position: sealed.position, nonce: value };
}

/**
 * Checks a change against the gate, and clears `isOwn`. An image or firmware that has passed may later read the
 * secrets, so after any change the host no longer claims that only this image could have read them.
 */
function throughGate(host: Context, change: Change, proof: WaitProof | undefined): Update {
  const position = passGate(gateFor(host, change), change, proof ?? refuseWithoutProof(change));
  return { position, isOwn: false, memory: { nonce: undefined, admitted: undefined } };
}

/**
 * Checks the witness's approval, but does not advance the sealed log position, because no cosigner has signed this
 * head. Otherwise whoever has the log's key could move the host to a fork, and no real change would pass again.
 */
function approveExtraStart(host: Context, { number, approval }: EventOf<'extra-start'>): Update {
  const change: Change = { kind: 'extra-start', sealingKey: boundOf(host.sealed).sealingKey, number };
  openApproval(gateFor(host, change), change, approval);
  return { memory: { nonce: undefined } };
}

function admitFirmware(host: Context, { firmware, proof }: EventOf<'admit-firmware'>): Update {
  const passed = throughGate(
    host,
    { kind: 'firmware', sealingKey: boundOf(host.sealed).sealingKey, firmware },
    proof,
  );
  return { ...passed, memory: { ...passed.memory, admittedFirmware: firmware } };
}

function stageFirmware(host: Context): Update {
  const { sealed, firmware, admittedFirmware } = host;
  refuseUnless(admittedFirmware !== undefined, 'firmwareNotAdmitted');
  refuseUnless(sealed.images === undefined, 'onTrial');
  refuseUnless(sealed.firmwares === undefined, 'firmwareUpdate');
  return { firmwares: [firmware, admittedFirmware], memory: { admittedFirmware: undefined } };
}

function admitImage(host: Context, { image, proof }: EventOf<'admit-image'>): Update {
  refuseUnless(!host.sealed.formerImages?.includes(image), 'formerImage');
  const passed = throughGate(host, { kind: 'image', image }, proof);
  const admitted = { value: image, untilMs: host.nowMs + ADMISSION_MS };
  return { ...passed, memory: { ...passed.memory, admitted } };
}

function stage({ sealed, admitted, imagePcrs, programs, nowMs }: Context, next: EventOf<'stage'>): Update {
  refuseUnless(sealed.firmwares === undefined, 'firmwareUpdate');
  refuseUnless(admitted?.value === measurementOf(next.imagePcrs), 'notAdmitted');
  refuseUnless(nowMs <= admitted.untilMs, 'staleAdmission');
  return {
    images: [imagePcrs, next.imagePcrs].map(toBase64url),
    programs: programs && [programs, next.programs],
    formerImages: [...new Set([...(sealed.formerImages ?? []), measurementOf(imagePcrs)])],
  };
}

function changePolicy(host: Context, { policy, proof }: EventOf<'change-policy'>): Update {
  refuseUnless(isNextPolicy(policyOf(host.sealed), policy), 'oldPolicy');
  requireUsable(policy);
  const passed = throughGate(host, { kind: 'policy', policy }, proof);
  // Drop a pending challenge: its TPM was checked against the vendors of the old policy.
  return { ...passed, policy, memory: { ...passed.memory, challenge: undefined } };
}

function challenge({ sealed, nowMs }: Context, { spare, vendors, secret }: EventOf<'challenge'>): Update {
  const vendorRoots = sealed.policy?.vendorRoots ?? fixedPolicyOf(sealed).makers;
  const { certificate, intermediates } = spare;
  refuseUnless(isEndorsed(certificate, vendors, { intermediates, roots: vendorRoots }), 'otherVendor');
  return { memory: { challenge: { ...spare, value: secret, untilMs: nowMs + NONCE_MS } } };
}

function acceptSpare(host: Context, { quote, proof, replaces }: EventOf<'accept-spare'>): Update {
  const { sealed, challenge: challenged = fail('missing', 'the challenge comes first') } = host;
  // The quote must be recent. Otherwise the operator could keep it, let another image read the spare's secrets, and
  // then have the spare accepted with the old quote.
  refuseUnless(host.nowMs <= challenged.untilMs, 'staleChallenge');
  const attestationKey = attestationKeyOf(challenged);
  const attested = verifyQuote(parseQuote(quote), attestationKey, challenged.value, verifyP256);
  const machine = {
    attestationKey: toBase64url(attestationKey),
    endorsement: hash(parseCertificate(fromBase64url(challenged.certificate)).raw),
    firmware: attested.firmware,
    firmwarePrograms: programsIn(attested.digests),
  };
  const change = spareChangeOf(boundOf(sealed).identityKey, machine, attested.custody);
  const spare = toBase64url(concatBytes(fromBase64url(change.identityKey), fromBase64url(change.sealingKey)));
  if (spare === sealed.spare || spare === sealed.replacement) return {};
  if (replaces === undefined) refuseUnless(sealed.spare === undefined, 'secondSpare');
  else requireReplaceable(sealed, replaces, spare);
  requireFitSpare(attested, statementOf(sealed), measurementOf(host.imagePcrs));
  if (replaces !== undefined)
    return { ...throughGate(host, { ...change, replaces }, proof), replacement: spare };
  const passed = sealed.awaitsFirstSpare ? {} : throughGate(host, change, proof);
  return { ...passed, spare, awaitsFirstSpare: false };
}
