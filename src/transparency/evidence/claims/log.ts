/** Claims about the log and the entry in it: who signed them, and with which keys of the root. */

import { capitalised, toBase64 } from '#protocol/base';
import { openCheckpoint, parseProof } from '#protocol/tlog';
import { isoTime } from '#protocol/trust';
import type { Signer } from '../derived.ts';
import { BUNDLE_FILE, type Publication } from '../publication.ts';
import type { Claim } from './claim.ts';
import { countVkey, ENTRY_DIGEST, inclusionCommand, VERIFIED, verifySignature } from './commands.ts';

const isRelease = ({ file }: Signer): boolean => file.startsWith('release-');

export function logClaims(publication: Publication): readonly Claim[] {
  const { derived, bundle, root } = publication;
  const proof = parseProof(bundle.proof);
  const { size, root: hashOfTree } = openCheckpoint(proof.checkpoint, root.log);
  const [log, ...cosigners] = derived.signers.filter((signer) => !isRelease(signer));
  return [
    ...(log === undefined
      ? []
      : [
          keyClaim(publication, log, 'the log', 'log'),
          { what: 'The log signed its tree.', command: verifySignature(log), expect: [VERIFIED] },
        ]),
    ...cosigners.flatMap((cosigner) => cosignerClaims(publication, cosigner)),
    {
      what: `That tree contains the entry at index ${proof.index} of ${size}: the inclusion proof (RFC 9162) leads to its root.`,
      command: inclusionCommand({ index: proof.index, size, hashes: proof.hashes }),
      expect: [toBase64(hashOfTree)],
      note: 'It is the third line of checkpoint.text.',
    },
  ];
}

function cosignerClaims(publication: Publication, cosigner: Signer): readonly Claim[] {
  const { file, vkey, time = 0 } = cosigner;
  const member = file === 'witness' || file === 'operator' ? file : undefined;
  const who = member === undefined ? `a cosigner (${vkey.name})` : `the ${member} (${vkey.name})`;
  return [
    keyClaim(publication, cosigner, who, member),
    {
      what: `${capitalised(who)} cosigned that tree.`,
      command: `tail -n +3 ${cosigner.text} | cmp - checkpoint.text && ${verifySignature(cosigner)}`,
      expect: [VERIFIED],
    },
    {
      what: 'The time of that cosignature, which is part of what was signed.',
      command: `date -u -d "@$(sed -n 's/^time //p' ${cosigner.text})" +%Y-%m-%dT%H:%M:%SZ`,
      expect: [isoTime(time * 1000)],
    },
  ];
}

export function entryClaims(publication: Publication): readonly Claim[] {
  const { derived, entry, bundle } = publication;
  return [
    {
      what: 'The digest of the entry, by which everything else names it.',
      command: ENTRY_DIGEST,
      expect: [entry.digest],
    },
    {
      what: 'The signed entry in the log begins with this same line.',
      command: 'head -n 1 entry.note | cmp - entry.json && echo the same line',
      expect: ['the same line'],
    },
    {
      what: 'The digest of the bundle, which nodes serve at /v1/bundle.',
      command: `tr -d '\\n' < ${BUNDLE_FILE} | sha256sum | cut -c1-64`,
      expect: [bundle.digest],
    },
    ...derived.signers.filter(isRelease).flatMap((signer) => [
      keyClaim(publication, signer, `the signer of entries (${signer.vkey.name})`),
      {
        what: `${signer.vkey.name} released the entry for the operator.`,
        command: verifySignature(signer),
        expect: [VERIFIED],
      },
    ]),
  ];
}

/** @param member the member of root.json that holds only this key; undefined if the key is in a list */
function keyClaim({ bundle, root }: Publication, signer: Signer, who: string, member?: string): Claim {
  const chained = bundle.roots.length > 0;
  return {
    what: `The key of ${who} is the one in the root.`,
    command: countVkey(signer, chained ? `roots/${root.version}.root.json` : '"$ROOT"', member),
    expect: ['1'],
    ...(chained && {
      note: 'The roots were renewed: "holdfast verify BUNDLE --root root.json" checks that the newest follows from yours (check "roots").',
    }),
  };
}
