/**
 * Finds out which node this token is, and which of that node's incarnations. A first token is named by the
 * fleet entry. A successor is named only by the succession file beside the entry, whose links lead from the
 * entry's key to this token's.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TokenCounters } from '#hsm/token';
import { fastVerify } from '#platform/openssl';
import { readText } from '#platform/system';
import { fail, HoldfastError, type Id } from '#protocol/base';
import {
  type EntryFleet,
  type FleetEntry,
  INCARNATION_SHIFT,
  type Incarnation,
  incarnationWith,
  keyId,
  parseSuccession,
  pinSuccessors,
  pinTokens,
  type Spare,
  successionFileName,
  tryVerify,
} from '#protocol/formats';
import type { Config } from './config.ts';

export class OwnSuccession {
  readonly self: Id;
  /** Undefined for a first token. */
  readonly successor: Incarnation | undefined;
  readonly #read: () => ReturnType<typeof readOwn>;
  #known: ReturnType<typeof readOwn>;

  /** @throws `configuration` if the file exists, and is invalid or does not name this token */
  constructor(config: Pick<Config, 'entryFile' | 'self'>, entry: FleetEntry, identityKey: Uint8Array) {
    const file = join(dirname(config.entryFile), successionFileName(config.self));
    this.#read = () => readOwn(file, entry, identityKey);
    this.#known = this.#read();
    this.self = this.#known?.node ?? keyId(identityKey);
    this.successor = this.#known?.own.chain && this.#known.own;
  }

  /** The spare that this very token certified. No other key may get copies of its shares. */
  readonly spare = (): Spare | undefined => this.#known?.own.spare;

  /**
   * Takes up a spare that a ceremony has certified since the start. A token certifies only one.
   * @returns the `node/spare` for clients: this token's, or else the one that names it. Never a later one,
   *   whose signer is not running yet.
   * @throws as the constructor
   */
  refresh(): Spare | undefined {
    if (this.spare() === undefined) {
      const read = this.#read();
      if (read?.node === this.self) this.#known = read;
    }
    return this.spare() ?? this.#known?.before?.spare;
  }
}

const verify = fastVerify();

/**
 * Pins the tokens of all members: by the succession files beside the entry, and then by the newest entry.
 * A damaged file of another node must not stop this one, so it is left out.
 */
export function pinMembers(
  { entryFile }: Pick<Config, 'entryFile'>,
  { fleet, nodes }: EntryFleet,
  newest: FleetEntry,
): void {
  for (const { name } of nodes) {
    const file = join(dirname(entryFile), successionFileName(name));
    const read = existsSync(file)
      ? tryVerify(() => parseSuccession(readText(file), [fleet], verify))
      : undefined;
    if (read)
      pinSuccessors(
        fleet,
        read.node,
        read.incarnations.slice(1).map(({ identityKey }) => identityKey),
      );
  }
  pinTokens(fleet, newest.fleets.find((one) => one.fleet.id === fleet.id) ?? {});
}

function readOwn(file: string, entry: FleetEntry, identityKey: Uint8Array) {
  if (!existsSync(file)) return undefined;
  try {
    const fleets = entry.fleets.map(({ fleet }) => fleet);
    const succession = parseSuccession(readText(file), fleets, verify);
    const own =
      incarnationWith(succession, identityKey) ??
      fail('configuration', 'it names no token with the identity key of this one');
    return { node: succession.node, own, before: succession.incarnations[own.incarnation - 1] };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail('configuration', `${file}: ${error.message}`, error.evidence, error);
  }
}

/**
 * A successor's counters begin in quarantine, at the epoch of its incarnation. This also holds for counters
 * that were healed, which know nothing of incarnations.
 */
export async function enterEpoch(counters: TokenCounters, { incarnation }: Incarnation): Promise<void> {
  const first = BigInt(incarnation) << INCARNATION_SHIFT;
  if (counters.sequence >= first) return;
  await counters.quarantine();
  await counters.restart(first);
}
