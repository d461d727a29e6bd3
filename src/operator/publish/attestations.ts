/**
 * Adds HSM vendors' key attestations to a fleet. Each file goes to the token whose sealing key it contains. Pure.
 */

import { fail, fromBase64url } from '#protocol/base';
import type { EntryFleet } from '#protocol/fleet';
import { hash } from '#protocol/statements';
import type { RuleResult } from '#protocol/trust';
import { containsKey } from '#transparency/admission';
import type { PlannedFleet } from './draft.ts';

export interface AttestationFile {
  readonly format: string;
  readonly url: string;
  readonly file: string;
  readonly bytes: Uint8Array;
}

/**
 * Adds each attestation to its token.
 * @throws `configuration` naming a file that belongs to no token of this fleet
 */
export function withAttestations(fleet: PlannedFleet, files: readonly AttestationFile[]): PlannedFleet {
  const unused = new Set(files);
  const attest = <Token extends { readonly sealingKey: string }>(token: Token): Token => {
    const found = files.filter(({ bytes }) => containsKey(bytes, fromBase64url(token.sealingKey)));
    for (const attestation of found) unused.delete(attestation);
    const [first] = found;
    return first === undefined
      ? token
      : { ...token, attestation: { format: first.format, digest: hash(first.bytes), url: first.url } };
  };
  const nodes = fleet.nodes.map(attest);
  const successions = fleet.successions?.map((succession) => ({
    ...succession,
    tokens: succession.tokens.map(attest),
  }));
  for (const { file } of unused)
    fail('configuration', `fleets.attestations: ${file} contains no sealing key of this fleet or its spares`);
  return { ...fleet, nodes, ...(successions && { successions }) };
}

/**
 * Checks that every hardware token has an attestation, as the witness's rule `attestation` does before it fetches
 * anything.
 */
export function checkAttested({ nodes, successions = [] }: EntryFleet | PlannedFleet): RuleResult {
  const bare = nodes.filter((node) =>
    [node, ...(successions.find((succession) => succession.node === node.id)?.tokens ?? [])].some(
      ({ token, attestation }) => !token.simulated && attestation === undefined,
    ),
  );
  if (bare.length === 0) return undefined;
  return {
    message: 'a sealing key in hardware has no attestation (docs/operate/hsm.md, "Attestation")',
    evidence: { tokensOf: bare.map(({ name }) => name).join(', ') },
  };
}
