/**
 * Chooses the fleet in which a new account is created, if an operator has several that take new accounts. The
 * entry gives each fleet a weight, and every client computes the same fleet from it. Each unit of weight is
 * one draw, and the lowest draw wins:
 *
 *   draw = SHA-256( u8 length | "holdfast/v1/home" | 32 account id | 32 fleet id | u8 number of the draw, from 0 )
 *
 * So if one fleet gets more weight, accounts move only to that fleet. client/vault/low-level/find-fleet.ts then finds an
 * existing account in the fleet where it was created.
 */

import { concatBytes, type Id, idToBytes } from '../base/bytes.ts';
import { domainTag } from '../statements/field.ts';
import { hash } from '../statements/signed.ts';
import type { EntryFleet } from './entry.ts';

/** The properties of a fleet that decide whether a new account is created there. */
export type Choice = Pick<EntryFleet, 'state' | 'weight'> & {
  readonly fleet: Pick<EntryFleet['fleet'], 'id'>;
};

const DOMAIN = domainTag('holdfast/v1/home');

/** @returns the fleet in which this account begins; undefined if no active fleet takes new accounts */
export function homeOf<F extends Choice>(
  { fleets }: { readonly fleets: readonly F[] },
  account: Id,
): F | undefined {
  const draws = fleets
    .filter(({ state }) => state === 'active')
    .flatMap((fleet) =>
      Array.from({ length: fleet.weight ?? 1 }, (_, number) => ({
        one: fleet,
        drawn: draw(account, fleet.fleet.id, number),
      })),
    );
  return draws.reduce<(typeof draws)[number] | undefined>(
    (best, next) => (best && best.drawn < next.drawn ? best : next),
    undefined,
  )?.one;
}

function draw(account: Id, fleet: Id, number: number): Id {
  return hash(concatBytes(DOMAIN, idToBytes(account), idToBytes(fleet), Uint8Array.of(number)));
}
