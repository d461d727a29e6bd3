/**
 * All vectors, by the names of their files in `conformance/`. The command writes them, and a test compares
 * them.
 */

import { accessTokens } from './access-tokens.ts';
import { answers } from './answers.ts';
import { bundles } from './bundles.ts';
import type { Vectors } from './cases.ts';
import { entries } from './entries.ts';
import { errors } from './errors.ts';
import { events } from './events.ts';
import { ids } from './ids.ts';
import { keys } from './keys.ts';
import { numbers } from './numbers.ts';
import { elements, oprf, scalars } from './oprf.ts';
import { passkeys } from './passkeys.ts';
import { locks, standings } from './proofs.ts';
import { registrations } from './registrations.ts';
import { requests } from './requests.ts';
import { statements } from './statements.ts';
import { passcodes, recoveryCodes } from './typed.ts';

export const VECTORS: Readonly<Record<string, () => Promise<Vectors>>> = {
  'passcodes.json': passcodes,
  'recovery-codes.json': recoveryCodes,
  'ids.json': ids,
  'passes.json': accessTokens,
  'scalars.json': scalars,
  'oprf.json': oprf,
  'elements.json': elements,
  'keys.json': keys,
  'registrations.json': registrations,
  'statements.json': statements,
  'requests.json': requests,
  'standings.json': standings,
  'locks.json': locks,
  'numbers.json': numbers,
  'answers.json': answers,
  'events.json': events,
  'entries.json': entries,
  'bundles.json': bundles,
  'passkeys.json': passkeys,
  'errors.json': errors,
};

/** Returns the text of a vector file. */
export async function textOf(make: () => Promise<Vectors>): Promise<string> {
  return `${JSON.stringify(await make(), undefined, 2)}\n`;
}
