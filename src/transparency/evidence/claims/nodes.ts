/** Claims about the nodes that the entry names: their keys, what they signed, their tokens. */
import type { EntryFleet, EntryNode } from '#protocol/fleet';
import { replacementsOf } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { lastSignedBy, signingFleets } from '#protocol/trust';
import { nodeFolder } from '../derived.ts';
import { certificateFile, type Publication } from '../publication.ts';
import type { Claim } from './claim.ts';
import {
  countCertifiedKey,
  countKey,
  digestOf,
  ENTRY_DIGEST,
  quoted,
  VERIFIED_OK,
  verifyNodeStatement,
} from './commands.ts';

export function nodeClaims(publication: Publication): readonly Claim[] {
  const { entry, about } = publication;
  const tokens = entry.fleets.flatMap(({ nodes, successions = [] }) =>
    [...nodes, ...successions.flatMap((succession) => succession.tokens)].map(
      ({ token: { model, class: kind, simulated } }) => JSON.stringify({ model, class: kind, simulated }),
    ),
  );
  return [
    {
      what: 'The tokens that the entry names, node by node: model, where its objects live ("host": files on the host), and whether it is simulated.',
      command: `grep -o '"token":{[^}]*}' entry.json`,
      expect: tokens.map((token) => `"token":${token}`),
      ...(about.development && {
        note: "A simulated token is software: its keys can be copied with its host's disk.",
      }),
    },
    ...signingFleets(entry).flatMap((fleet) =>
      fleet.nodes.flatMap((node) => [
        ...keyClaims(fleet, node),
        statementClaim(fleet, node),
        // Skip the TLS certificate of a replaced node, because its successor's TLS key is in the transcript
        // of another ceremony.
        ...(replacementsOf(fleet, node) > 0 ? [] : certificateClaims(publication, fleet, node)),
        ...attestationClaims(publication, node),
      ]),
    ),
  ];
}

function keyClaims({ fleet }: EntryFleet, { name }: EntryNode): readonly Claim[] {
  return (['identity', 'sealing'] as const).map((role) => ({
    what: `The ${role} key of ${name} is in the entry.`,
    command: countKey(`${role}Key`, `${nodeFolder(fleet.id, name)}/${role}.pem`, 'entry.json'),
    expect: ['1'],
  }));
}

function statementClaim(fleet: EntryFleet, node: EntryNode): Claim {
  const { name } = node;
  const last = lastSignedBy(fleet, node);
  return {
    what:
      last === undefined
        ? `${name} signed, in its token, that this entry describes it correctly: the statement ends with the digest of the entry.`
        : `${name} ${replacementsOf(fleet, node) > 0 ? 'HAS REPLACED ITS FIRST TOKEN' : 'IS ABSENT'}, says the entry. It signed an earlier entry, under the same keys: the statement ends with the digest of that one.`,
    command: verifyNodeStatement(nodeFolder(fleet.fleet.id, name), last ?? `"$(${ENTRY_DIGEST})"`),
    expect: [VERIFIED_OK],
  };
}

function certificateClaims(
  { about }: Publication,
  { fleet }: EntryFleet,
  { name }: EntryNode,
): readonly Claim[] {
  const certificate = certificateFile(fleet.id, name);
  const transcript = about.transcripts.find((transcript) => transcript.fleet === fleet.id);
  if (transcript === undefined || !about.certificates.includes(certificate)) return [];
  return [
    {
      what: `The TLS certificate that ${name} showed is for a key that its ceremony read back from the token. (No trust in its answers rests on TLS.)`,
      command: countCertifiedKey('publicKey', certificate, transcript.file),
      expect: ['1'],
    },
  ];
}

function attestationClaims({ files }: Publication, { name, attestation }: EntryNode): readonly Claim[] {
  const [file] =
    [...files].find(([path, bytes]) => path.startsWith('files/') && hash(bytes) === attestation?.digest) ??
    [];
  if (attestation === undefined || file === undefined) return [];
  return [
    {
      what: `The attestation of ${name}'s sealing key (${attestation.format}), from the vendor of its token, is the file that the entry names. Check the vendor's signature by the vendor's own instructions.`,
      command: `grep -c "\\"attestation\\":{\\"format\\":\\"[^\\"]*\\",\\"digest\\":\\"$(${digestOf(quoted(file))})\\"" entry.json`,
      expect: ['1'],
    },
  ];
}
