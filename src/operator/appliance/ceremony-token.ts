/** Lets a ceremony use a token behind an appliance, whose agent holds the PIN (appliance/agent/token-calls.ts). */

import type { Binding, Slot } from '#appliance/custody';
import {
  type AgentAccess,
  activate,
  callAgent,
  type Enrolment,
  enrol,
  fetchEndorsement,
  fetchQuote,
  requireApprovedPrograms,
  type TokenCall,
} from '#appliance/operator-client';
import { hasVendorRoot, isEndorsed } from '#appliance/tpm';
import { type ApplianceLocation, type KeySpec, NODE_KEYS, type PinId, type TokenLocation } from '#hsm/config';
import type { CeremonyToken, Facts, SpareToken } from '#hsm/provisioning';
import { PAGES_DEFAULT } from '#hsm/provisioning';
import { readSecret } from '#platform/system';
import { encodeJson, signedStatement, votes } from '#protocol/api';
import { type Attested, verifyQuote } from '#protocol/attestation';
import { fail, fromBase64url, type Id, idFromBytes, type Secret, toBase64url } from '#protocol/base';
import type { SealingSuite } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { encodeSuccession, type Succession } from '#protocol/spares';
import { type Signed, verifyP256 } from '#protocol/statements';
import type { WithdrawalVotes } from '#protocol/votes';
import type { Signer } from '../signer.ts';
import { operatorAccess, waitProofFor } from './custody-calls.ts';
import type { LogAccess } from './wait-proof.ts';

type Pin = Parameters<CeremonyToken['adopt']>[0];
const textOf = (pin: Pin): string => ('pin' in pin ? pin.pin : readSecret(pin.file, 'the PIN file'));

/**
 * Tells whether a listed vendor has certified the host's TPM. A host that gets a sealed policy needs a certificate
 * that is issued for an endorsement key, as its spares will later. For other hosts, any chain to a vendor's root is
 * enough.
 */
export const isCertified = (
  { certificate, intermediates }: Enrolment,
  { makers: vendors, policy }: ApplianceLocation,
): boolean =>
  policy
    ? isEndorsed(certificate, vendors, { intermediates })
    : hasVendorRoot(certificate, vendors, { intermediates });

/** Enrols the host. @throws `not-allowed` unless the location permits this host; as `enrol` */
export async function requireHost(location: ApplianceLocation): Promise<Enrolment> {
  const { url, images, ...known } = location;
  const found = await enrol(url, known.endorsement);
  const refuse = (what: string): never => fail('not-allowed', `the host at ${url} ${what}`);
  if (!isCertified(found, location))
    refuse('has a TPM that none of "appliance.vendors" has certified as one');
  if (!images.includes(found.image)) refuse(`runs the image ${found.image}, which is not signed`);
  if (found.attestationKey !== (known.attestationKey ?? found.attestationKey))
    refuse('is not the enrolled one');
  return found;
}

export interface ApplianceAccess {
  readonly operator: () => Promise<Signer>;
  /** Returns the secret that the custodians' cards hold in place of the token's PIN. */
  readonly approval: () => Promise<string>;
}

/**
 * Identifies a spare's waiting time: the log in which it has waited, and the id of the change that proposed
 * it.
 */
export interface Wait {
  readonly log: LogAccess;
  readonly change: Id;
  /** The spare that is replaced, as named in that change. */
  readonly replaces?: string | undefined;
}

export class ApplianceToken implements CeremonyToken {
  readonly #slot: Slot;
  readonly #appliance: ApplianceLocation;
  readonly #access: ApplianceAccess;
  #host: Promise<Enrolment> | undefined;
  #agent: Promise<AgentAccess> | undefined;

  constructor(name: string, location: TokenLocation, appliance: ApplianceLocation, access: ApplianceAccess) {
    const { label = name, slot, serial, hardware, pins } = 'module' in location ? location : {};
    this.#slot = { storage: 'module' in location ? 'hsm' : 'disk', label, slot, serial, hardware, pins };
    this.#appliance = appliance;
    this.#access = access;
  }

  readonly readSlot = () => this.#call<Facts>('readSlot', this.#slot, '');
  /**
   * Initialises the token. The given PIN only approves ceremonies, because the appliance generates the
   * token's real PINs itself.
   */
  readonly initialise = (_: Pin, pin: Pin) => this.#call<void>('take', { slot: this.#slot }, textOf(pin));
  readonly adopt = (old: Pin, pin: Pin) =>
    this.#call<void>('take', { slot: this.#slot, old: { user: textOf(old) } }, textOf(pin));
  readonly changesPins = async () => true;
  readonly probe = () => this.#call<Facts>('probe');
  readonly describe = () => this.#call<Facts>('describe');
  readonly probeCopies = () => this.#call<void>('probeCopies');
  readonly tryMisuse = () => this.#call<Facts>('tryMisuse');
  readonly readPages = () => this.#call<Facts | undefined>('readPages');
  readonly createPages = (pages = PAGES_DEFAULT) => this.#call<void>('createPages', pages);
  readonly readKey = ({ label }: KeySpec) => this.#call<Facts | undefined>('readKey', label);
  readonly createKey = ({ label }: KeySpec) => this.#call<void>('createKey', label);
  readonly destroyKey = ({ label }: KeySpec) => this.#call<void>('destroyKey', label);
  readonly destroyData = () => this.#call<void>('destroyData');
  readonly destroySpareMark = () => this.#call<void>('destroySpareMark');
  readonly bind = (binding: Binding) => this.#call<void>('bind', binding);
  readonly writeSpareMark = async () =>
    fail('not-allowed', 'the spare of this token must be on an appliance too');
  readonly drill = async () => fail('not-allowed', 'an appliance opens no copies for a ceremony');
  readonly drillSnapshot = this.drill;

  async readSpareMark(): Promise<Uint8Array | undefined> {
    const keys = await this.#call<string | undefined>('readSpareMark');
    return keys === undefined ? undefined : fromBase64url(keys);
  }

  /** Changes the secret on the cards, which only approves ceremonies. The token's real PINs do not change. */
  async changePin(whose: PinId['pin'], pin: Secret<string>, old = pin): Promise<void> {
    const approve = (by: Secret<string>) => this.#call('approve', pin.reveal(), by.reveal());
    if (whose === 'user') await approve(old).catch(() => approve(pin));
  }

  async sign(spec: KeySpec, bytes: Uint8Array): Promise<Uint8Array> {
    if (spec.label !== NODE_KEYS.tls.label)
      fail('not-allowed', 'an appliance signs no statement for a ceremony');
    return fromBase64url(await this.#call('signRequest', toBase64url(bytes)));
  }

  /** Hands the PINs of a token that already has its keys to the agent, which replaces them with its own. */
  handOver(
    old: { readonly user: string; readonly officer?: string | undefined },
    binding: Binding,
  ): Promise<void> {
    return this.#call('take', { slot: this.#slot, old, terms: binding }, old.user);
  }

  /** Relays the messages with which this token's agent checks the spare's host. */
  async acceptSpare(spare: ApplianceToken, wait?: Wait): Promise<void> {
    const { url, makers: vendors, endorsement } = spare.#appliance;
    const credential = await this.#call<string>('challenge', {
      ...(await fetchEndorsement(url, endorsement)),
      makers: vendors,
    });
    const { quote } = await fetchQuote(url, idFromBytes(fromBase64url(await activate(url, credential))));
    const text = JSON.stringify(quote);
    const proof = wait && (await waitProofFor(await this.#connect(), wait.log, wait.change));
    await this.#call('acceptSpare', proof ? { quote: text, proof, replaces: wait?.replaces } : text);
  }

  /** Returns this token's vote to withdraw its spare, in favour of the replacement that it has accepted. */
  async requestWithdrawal(before: Succession): Promise<Signed> {
    return v.decodeJson(
      signedStatement,
      await this.#call('requestWithdrawal', encodeSuccession(before)),
      "the agent's answer",
    );
  }

  withdrawSpare(before: Succession, withdrawal: WithdrawalVotes): Promise<void> {
    return this.#call('withdrawSpare', {
      succession: encodeSuccession(before),
      votes: encodeJson(votes, withdrawal),
    });
  }

  /** Has the agent certify the spare, and returns the content of the succession file. */
  certifySpare(
    before: Succession,
    sealing: SealingSuite,
    { token }: SpareToken,
    withdrawal?: WithdrawalVotes,
  ): Promise<string> {
    const succession = before.steps.length > 0 ? encodeSuccession(before) : undefined;
    return this.#call('certifySpare', {
      succession,
      sealing,
      token,
      withdrawal: withdrawal && encodeJson(votes, withdrawal),
    });
  }

  /** Returns the host's enrolment, and what its TPM attests now. */
  async attest(): Promise<{ readonly host: Enrolment; readonly attested: Attested }> {
    this.#host ??= requireHost(this.#appliance);
    const host = await this.#host;
    const { quote, nonce } = await fetchQuote(this.#appliance.url);
    await requireApprovedPrograms(this.#appliance.url, host, this.#appliance.firmwarePrograms);
    const attested = verifyQuote(quote, fromBase64url(host.attestationKey), nonce, verifyP256);
    return attested.image === host.image && attested.firmware === host.firmware
      ? { host, attested }
      : fail(
          'not-allowed',
          `the host at ${this.#appliance.url} has booted something else during the ceremony`,
        );
  }

  close(): void {
    [this.#host, this.#agent] = [undefined, undefined];
  }

  #connect(): Promise<AgentAccess> {
    this.#agent ??= this.attest().then(async ({ attested }) =>
      operatorAccess(this.#appliance.url, attested.certificate, await this.#access.operator()),
    );
    return this.#agent;
  }

  async #call<T>(name: TokenCall, argument?: unknown, given?: string): Promise<T> {
    const agent = await this.#connect();
    const approval = given ?? (await this.#access.approval());
    const answer = v.object({ result: v.optional(v.unknown()) });
    return (await callAgent(agent, '/v1/token', answer, { name, argument, approval })).result as T;
  }
}
