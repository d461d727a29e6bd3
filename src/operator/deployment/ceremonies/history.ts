/**
 * Reads the transcripts of a deployment's ceremonies, to tell which tokens, spares, cards and keys exist. The
 * deployment file only says what the operator wants.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TokenLocation } from '#hsm/config';
import { readText } from '#platform/system';
import { type Change, type CustodyPolicy, changeId } from '#protocol/attestation';
import { fail, HoldfastError, type Id, jsonText, utf8 } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { incarnationInForce, type Succession, successionFileName } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { readShareFiles, type ShareFile, shareFileName } from '../../ceremony/cards/share-files.ts';
import type { Facts } from '../../ceremony/plan.ts';
import { DEPLOYMENT } from '../../ceremony/plans/deployment.ts';
import { changedSuccessions } from '../../ceremony/plans/kind.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { parseSigningParameters } from '../../ceremony/plans/release-signing-parameters.ts';
import { RETIREMENT } from '../../ceremony/plans/retirement.ts';
import { TRANSCRIPT_FILE } from '../../ceremony/run/run.ts';
import { successionIn } from '../../ceremony/steps/existing-fleet.ts';
import { bindingFor, type ProposedSpare, type TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import { headerIn, shareDigestsIn } from '../../ceremony/transcript/state.ts';
import {
  completeLines,
  END,
  type Line,
  parseTranscript,
  SIGNATURE,
} from '../../ceremony/transcript/transcript.ts';
import { type VerifiedTranscript, verifyTranscript } from '../../ceremony/transcript/verify.ts';
import { CustodyRecords } from '../custody/records.ts';
import { type Deployment, type Site, signingTokenName } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import { withFilesIn } from './token-files.ts';

export interface Ceremony {
  readonly folder: string;
  readonly plan: string;
  readonly parameters: Facts;
  /** The digests of the share files that the ceremony wrote, by token. */
  readonly shareDigests: Facts;
  readonly lines: readonly Line[];
  /** The verified transcript. It is absent while the ceremony is unfinished. */
  readonly verified?: VerifiedTranscript;
}

/** Returns the name of a node's token. Spares are numbered in the order in which they were made. */
const tokenName = (node: string, number: number): string => (number === 0 ? node : `${node}-spare-${number}`);

const numberOf = (incarnation: number, withdrawn: Succession['withdrawn'] = []): number =>
  incarnation + withdrawn.filter((spare) => spare.spareIncarnation <= incarnation).length;

export class CeremonyHistory {
  readonly records: CustodyRecords;
  /** All ceremonies, oldest first. */
  readonly all: readonly Ceremony[];
  readonly folder: string;

  /**
   * Reads all transcripts, and verifies the finished ones.
   * @throws errors of `verifyTranscript`
   */
  constructor({ at }: Pick<Deployment, 'at'>) {
    this.records = new CustodyRecords(at);
    this.folder = at(CEREMONIES);
    const names = existsSync(this.folder) ? readdirSync(this.folder) : [];
    this.all = names
      .filter((name) => /^\d+-/.test(name))
      .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
      .flatMap((name) => readCeremony(join(this.folder, name)) ?? []);
  }

  get unfinished(): Ceremony | undefined {
    return this.all.find(({ verified }) => verified === undefined);
  }

  /** The finished ceremonies, newest first. */
  get #finished(): Ceremony[] {
    return this.all.filter(({ verified }) => verified !== undefined).reverse();
  }

  /** The number of the unfinished ceremony, or else of the next one. */
  get nextNumber(): number {
    return this.#finished.length + 1;
  }

  /**
   * The newest fleet entry that a ceremony has made.
   * @throws `missing` before the first ceremony
   */
  get entry(): FleetEntry {
    return (
      this.#finished.find(({ verified }) => verified?.entry)?.verified?.entry ??
      fail('missing', `${this.folder} holds no finished ceremony of a fleet: run "holdfast deploy ceremony"`)
    );
  }

  /** The name of the first ceremony, once that has begun. */
  get name(): string | undefined {
    return this.all[0]?.parameters['ceremony']?.toString();
  }

  /** The ceremony that has destroyed the fleet's keys, if the fleet is retired. */
  get retirement(): Ceremony | undefined {
    return this.#finished.find(({ plan }) => plan === RETIREMENT);
  }

  get fleetId(): Id {
    return this.entry.fleets[0]?.fleet.id ?? fail('alarm', 'the fleet entry lists no fleet');
  }

  /** The public release keys, newest first: those from `deploy sign --new-key`, then the first ceremony's. */
  get releaseKeys(): string[] {
    return this.#finished
      .filter((ceremony) => ceremony.plan === DEPLOYMENT || makesKeyFor(ceremony, 'code'))
      .flatMap(({ verified }) => verified?.files['keys.vkey']?.trim() ?? []);
  }

  /** The name of the token that holds the newest release key. */
  get signingToken(): string {
    return signingTokenName(Math.max(1, this.releaseKeys.length));
  }

  /** The last ceremony of `deploy root --new-keys`. Its tokens reuse the names of the tokens that they replace. */
  get newPublishingKeys(): Ceremony | undefined {
    return this.#finished.find((ceremony) => makesKeyFor(ceremony, 'entries'));
  }

  changeId(change: Change): Id {
    return changeId(this.fleetId, change);
  }

  /** Returns every version of a file that ceremonies have produced, newest first. */
  files(name: string): string[] {
    return this.#finished.flatMap(({ verified }) => verified?.files[name] ?? []);
  }

  /** Returns the names of a node's active token and of its spare, and how often its token was replaced. */
  tokensOf(node: string): { active: string; spare?: string; succession?: string; replaced: number } {
    const [succession] = this.files(successionFileName(node));
    if (succession === undefined) return { active: node, replaced: 0 };
    const { node: id, steps, withdrawn } = successionIn(this.entry, succession).succession;
    const last = steps.length;
    if (this.#takeover(id, last) !== undefined)
      return { active: tokenName(node, numberOf(last, withdrawn)), succession, replaced: last };
    return {
      active: tokenName(node, numberOf(last - 1, withdrawn)),
      spare: tokenName(node, numberOf(last, withdrawn)),
      succession,
      replaced: last - 1,
    };
  }

  /**
   * Returns the ceremony that made the node's current token active, or undefined if the node has its first token.
   */
  lastTakeoverOf(node: string): VerifiedTranscript | undefined {
    const { replaced } = this.tokensOf(node);
    return replaced === 0 ? undefined : this.#takeover(this.successionOf(node)?.node, replaced);
  }

  #takeover(node: Id | undefined, incarnation: number): VerifiedTranscript | undefined {
    return this.all.find(({ verified }) =>
      changedSuccessions(verified).some(
        (succession) => succession.node === node && incarnationInForce(succession) === incarnation,
      ),
    )?.verified;
  }

  /** Returns the node's chain of tokens, or undefined if the node never had a spare. */
  successionOf(node: string): Succession | undefined {
    const [text] = this.files(successionFileName(node));
    return text === undefined ? undefined : successionIn(this.entry, text).succession;
  }

  nameOf(node: string, incarnation: number): string {
    return tokenName(node, numberOf(incarnation, this.successionOf(node)?.withdrawn));
  }

  withdrawnOf(node: string): string[] {
    return (
      this.successionOf(node)?.withdrawn.map((spare, i) => tokenName(node, spare.spareIncarnation + i)) ?? []
    );
  }

  /** Returns the name that the node's next new token will get. */
  nextSpareOf(node: string): string {
    return this.nameOf(node, (this.successionOf(node)?.steps.length ?? 0) + 1);
  }

  /**
   * Returns the token that waits in the log to become the site's spare. Naming another host for the spare in the
   * deployment file withdraws the proposal.
   */
  proposedSpareOf({ name, spareHost }: Site): ProposedSpare | undefined {
    const all = this.#finished.flatMap(({ verified }) => verified?.proposedSpare ?? []);
    const newest = all.find((spare) => spare.name === this.nextSpareOf(name));
    if (newest === undefined || newest.appliance.url !== spareHost.agent) return undefined;
    // The proposal is obsolete if the spare that it was to replace has taken over since.
    return Boolean(newest.change.replaces) === Boolean(this.tokensOf(name).spare) ? newest : undefined;
  }

  /** The policy that the hosts in TPM custody have sealed. Hosts of release 0.4 have none. */
  get policy(): CustodyPolicy | undefined {
    const [first] = this.tpmCustody;
    return this.records.policy ?? (first && bindingFor(first.appliance, { entry: this.entry }).policy);
  }

  /** The tokens in TPM custody, oldest first. */
  get tpmCustody(): TpmCustody[] {
    return this.#finished.reverse().flatMap(({ verified }) => verified?.custody ?? []);
  }

  tpmCustodyOf(token: string): TpmCustody | undefined {
    return this.tpmCustody.find((custody) => custody.token === token);
  }

  /**
   * Returns a token's location, as recorded by the ceremony that made it.
   * @throws `missing`
   */
  locationOf(token: string): TokenLocation {
    const ceremonies = [this.newPublishingKeys ?? [], this.#finished.reverse()].flat();
    for (const { folder, plan, parameters, verified } of ceremonies) {
      // Skip proposals, because another token may have been certified under the proposed name.
      if (verified?.proposedSpare) continue;
      const found = kindOf(plan).attended?.locations(parameters)[token];
      if (found === undefined) continue;
      if ('softhsm' in found) return { softhsm: resolve(folder, found.softhsm) };
      return withFilesIn(found, (own) => resolve(folder, own));
    }
    return fail('missing', `no ceremony in ${this.folder} made the token ${token}`);
  }

  hasCards(token: string): boolean {
    return this.#finished.some(({ shareDigests }) => Object.hasOwn(shareDigests, token));
  }

  /**
   * Returns the shares from the last change of custody in this token's role, if that change has not yet included
   * this token.
   */
  newerCards(token: string): ShareFile['shares'] | undefined {
    const own = this.custodyOf(token);
    const newest = this.#finished
      .filter(({ plan }) => plan === 'change-custody')
      .flatMap(({ shareDigests }) => Object.keys(shareDigests))
      .map((changed) => this.custodyOf(changed))
      .find(({ role }) => role === own.role)?.shares;
    return own.shares.some(({ recipient }) => recipient === newest?.[0]?.recipient) ? undefined : newest;
  }

  /**
   * Returns a token's newest share file, which also names its custodians.
   * @throws `missing`
   */
  custodyOf(token: string): ShareFile {
    const made =
      this.#finished.find(({ shareDigests }) => Object.hasOwn(shareDigests, token)) ??
      fail('missing', `no ceremony in ${this.folder} gave out cards for ${token}`);
    const file = readShareFiles([made.folder]).find((card) => card.token === token);
    if (file !== undefined && hash(utf8(jsonText(file))) === made.shareDigests[token]) return file;
    return fail(
      'missing',
      `${join(made.folder, shareFileName(token))} is missing, or differs from the transcript: restore it from a copy`,
    );
  }

  /** Lists the digests of all share files that finished ceremonies have written for a token. */
  shareDigestsOf(token: string): string[] {
    return this.all
      .flatMap(({ verified, shareDigests }) => (verified && shareDigests[token]) ?? [])
      .map(String);
  }
}

function makesKeyFor({ plan, parameters }: Ceremony, purpose: 'code' | 'entries'): boolean {
  if (plan !== 'release-signing') return false;
  const { keys, tokens } = parseSigningParameters(parameters);
  return keys === 'make' && tokens.some((token) => token.for === purpose);
}

function readCeremony(folder: string): Ceremony | undefined {
  const file = join(folder, TRANSCRIPT_FILE);
  const text = existsSync(file) ? readText(file) : '';
  try {
    const { lines } = parseTranscript(completeLines(text));
    const header = headerIn(lines);
    if (header === undefined) return undefined;
    const begun = {
      folder,
      plan: String(header['plan']),
      parameters: header['parameters'] as Facts,
      shareDigests: shareDigestsIn(lines),
      lines,
    };
    const end = lines.findIndex(({ step }) => step === END);
    const signatures = lines.slice(end).filter(({ step }) => step === SIGNATURE).length;
    const observers = kindOf(begun.plan).plan(begun.parameters).participants?.observers.length ?? 0;
    return end < 0 || signatures <= observers ? begun : { ...begun, verified: verifyTranscript(text) };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    throw new HoldfastError(error.code, `${file}: ${error.message}`, error.evidence, error);
  }
}
