/** Asks the TPM of an appliance what it has booted, for a nonce of our own (src/protocol/trust/quote.ts). */
import { type Attested, isSignedByHost, parseQuote, verifyHost } from '#protocol/attestation';
import { HoldfastError, type Id, idFromBytes, type Random } from '#protocol/base';
import { custodyOf, type EntryFleet, type EntryNode } from '#protocol/fleet';
import { isAbsent, replacementsOf, tokensOf } from '#protocol/spares';
import type { Verify } from '#protocol/statements';
import { firmwaresWaitingFor } from '../rules/changes.ts';
import { auditHeld } from './custody.ts';
import { auditLogin } from './login.ts';
import { type Finding, finding, type Result } from './report.ts';

interface QuoteOptions {
  readonly fetchText: (url: string) => Promise<string>;
  readonly fetchFromAgent?: (url: string) => Promise<string>;
  readonly random: Random;
  readonly verify: Verify;
}

/** Verifies a fresh quote from a node's host. @returns no findings for a node without an enrolled host */
export async function auditImage(
  fleet: EntryFleet,
  node: EntryNode,
  { fetchText, fetchFromAgent = fetchText, random, verify }: QuoteOptions,
): Promise<readonly Finding[]> {
  // Include the spare's host, because the spare may have taken over since this entry.
  const custodies = tokensOf(fleet, node)
    .slice(replacementsOf(fleet, node))
    .map((token) => custodyOf(fleet, token));
  const host = custodies[0]?.host ?? node.host;
  if (host === undefined) return [];
  const name = `image ${node.name}`;
  const nonce = idFromBytes(random(32));
  const at = (url: string) => `${url.replace(/\/$/, '')}/v1/quote?nonce=${nonce}`;
  // Fall back to the agent. A host with another image gets no PIN, so its node is down and only its agent
  // answers.
  const text = await fetchText(at(node.url))
    .catch(() => fetchFromAgent(at(host.url)))
    .catch(() => undefined);
  if (text === undefined) {
    const message = 'Its host gave no quote. So whatever it runs, only the node itself says so.';
    return [finding(name, isAbsent(fleet, node) ? 'noted' : 'unknown', message, { url: host.url })];
  }
  try {
    const quote = parseQuote(text);
    const held = custodies.find((custody) => custody && isSignedByHost(quote, custody.host, verify));
    const hosted = { ...node, host: held?.host ?? host };
    const attested = verifyHost(quote, hosted, fleet.nodes, nonce, verify);
    const waiting = held ? firmwaresWaitingFor(fleet, held.sealingKey) : [];
    return [
      finding(name, ...assess(attested, fleet, hosted, waiting), { image: attested.image }),
      ...(held ? [auditHeld(fleet, node, held, attested.custody)] : []),
      ...auditLogin(node, attested),
    ];
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return [finding(name, 'bad', `This is not its enrolled host speaking now: ${error.message}.`)];
  }
}

function assess(
  attested: Attested,
  { measurements }: EntryFleet,
  { id, host }: EntryNode,
  waitingFirmwares: readonly Id[],
): [Result, string] {
  if (!measurements.some(({ digest }) => digest === attested.image))
    return ['bad', 'Its host runs another image than the published one.'];
  if (host === undefined || ![host.firmware, ...waitingFirmwares].includes(attested.firmware))
    return ['bad', 'Its host has other firmware or boot drivers than at its enrolment.'];
  // Require that this host has opened the node's token. (Attack: an unmodified host idles and answers with quotes,
  // while another machine uses the token.)
  if (attested.node !== id || attested.state !== 'running')
    return ['unknown', "Its host has booted the published image, but has not opened this node's token."];
  const caveat = host.simulated ? ' That TPM is software, so whoever runs it can forge this.' : '';
  return [
    'good',
    `Its TPM signed just now that it runs the published image, with this node's token.${caveat}`,
  ];
}
