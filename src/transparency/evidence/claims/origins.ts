/** Claims about where keys and code come from: the transcripts of ceremonies, and the sources. */
import { fromUtf8, toBase64url } from '#protocol/base';
import { hash } from '#protocol/statements';
import { signingFleets } from '#protocol/trust';
import { nodeFolder } from '../derived.ts';
import type { Publication } from '../publication.ts';
import type { Claim } from './claim.ts';
import { countKey, digestOf, quoted } from './commands.ts';

export function transcriptClaims({ about, entry, files }: Publication): readonly Claim[] {
  return about.transcripts.flatMap(({ fleet, file }) => {
    const bytes = files.get(file);
    const listed = entry.fleets.find((candidate) => candidate.fleet.id === fleet);
    if (bytes === undefined || listed === undefined) return [];
    const lines = fromUtf8(bytes).split('\n');
    return [
      isNamed(file, bytes, entry.line),
      {
        what: 'The transcript is complete and its plan is known. Every condition held, every required person signed, and this fleet follows from the keys read back.',
        command: `holdfast ceremony verify --transcript ${quoted(file)} | grep '^Fleet:'`,
        expect: [`Fleet:                    ${fleet}`],
        note: 'Without "| grep" it names the people who signed, and exceptions. --signer NAME=KEY compares with a key that you know of one of them.',
      },
      ...listed.nodes.map(({ name, sealingKey }) => ({
        what: `The sealing key of ${name}, for which people's devices seal, was read back from a token there.`,
        command: countKey('publicKey', `${nodeFolder(fleet, name)}/sealing.pem`, quoted(file)),
        expect: [
          String(lines.filter((line) => line.includes(`"publicKey":"${toBase64url(sealingKey)}"`)).length),
        ],
      })),
    ];
  });
}

function isNamed(file: string, bytes: Uint8Array, entry: string): Claim {
  const digest = hash(bytes);
  const command = digestOf(quoted(file));
  return entry.includes(digest)
    ? {
        what: 'The transcript of the ceremony is the file that the entry names.',
        command: `grep -c "$(${command})" entry.json`,
        expect: ['1'],
      }
    : {
        what: 'The transcript of the ceremony. The entry does not name it, so it is published beside it; what it shows is checked below.',
        command,
        expect: [digest],
      };
}

export function codeClaims({ entry }: Publication): readonly Claim[] {
  const all = signingFleets(entry).flatMap(({ measurements }) => measurements);
  const different = all.filter(({ digest }, i) => all.findIndex((other) => other.digest === digest) === i);
  return different.map(({ digest, rebuild }) => ({
    what: `The code ${digest}, which nodes may run, is built from the sources that you can read.`,
    command: rebuild,
    expect: [digest],
    note: 'This takes minutes; its last line names this digest. Only the node itself says that it runs this code.',
    slow: true,
  }));
}
