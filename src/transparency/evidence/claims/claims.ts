/**
 * The claims of a publication, each with one command that checks it and the output that proves it. VERIFY.txt
 * and the page show them, and test/transparency/audit/evidence.test.ts runs them.
 *
 * The commands (commands.ts) run in the publication's folder. `$ROOT` is the root.json that the reader
 * trusts, from another source.
 */
import { isAbsent } from '#protocol/spares';
import { FRESHNESS_MS, isoTime, signingFleets } from '#protocol/trust';
import { OUTCOMES } from '../../audit/report.ts';
import { BUNDLE_FILE, type Publication } from '../publication.ts';
import type { Claim, Section } from './claim.ts';
import { quoted } from './commands.ts';
import { fileClaims } from './files.ts';
import { entryClaims, logClaims } from './log.ts';
import { nodeClaims } from './nodes.ts';
import { codeClaims, transcriptClaims } from './origins.ts';

export function claimsOf(publication: Publication): readonly Section[] {
  return [
    { title: 'All at once', claims: [wholeFolder(publication)] },
    { title: 'The files', claims: fileClaims(publication) },
    { title: 'The log, and who vouches for it', claims: logClaims(publication) },
    { title: 'The entry', claims: entryClaims(publication) },
    { title: "The nodes' keys and tokens", claims: nodeClaims(publication) },
    { title: 'How the keys came about', claims: transcriptClaims(publication) },
    { title: 'The code', claims: codeClaims(publication) },
    { title: 'What answers now', claims: liveClaims(publication) },
  ].filter(({ claims }) => claims.length > 0);
}

// The claim that `holdfast verify` succeeds. That command checks the folder's keys, signatures and files at once.

function wholeFolder({ about, derived }: Publication): Claim {
  const outcome = about.signer === undefined ? OUTCOMES.unknown : OUTCOMES.good;
  const times = derived.signers.flatMap(({ time }) => time ?? []);
  const ends = isoTime(Math.min(...times) * 1000 + FRESHNESS_MS);
  return {
    what: 'This checks keys, signatures and files at once. Leave out "| grep" to see each check by name, and what it does not prove.',
    command: `holdfast verify . --root "$ROOT"${simulated(about)} | grep '^${about.signer === undefined ? 'COULD NOT TELL' : 'GOOD'}'`,
    expect: [outcome],
    note: `Until ${ends}. If it prints nothing, leave out "| grep" to see why. STALE means: look for a newer publication.`,
  };
}

function liveClaims({ about, entry }: Publication): readonly Claim[] {
  // Choose a node that can supply the newest entry after this one is replaced. Prefer an active fleet, which
  // stays in service longest.
  const fleets = signingFleets(entry);
  const fleet = fleets.find(({ state }) => state === 'active') ?? fleets[0];
  const node = fleet?.nodes.find((node) => !isAbsent(fleet, node));
  const newest = node === undefined ? '' : ` --url ${quoted(node.url)}`;
  const trusting = `--root "$ROOT"${about.authorities === undefined ? '' : ` --ca ${about.authorities}`}`;
  return [
    {
      what: 'Every node signs, in its token and over a number that you just drew, that it serves this entry or a newer one, and says what code it runs.',
      command: `holdfast verify ${BUNDLE_FILE}${newest} --live ${trusting}${simulated(about)} | grep '^GOOD'`,
      expect: [OUTCOMES.good],
      note: 'If it prints nothing, leave out "| grep" to see why. The node after --url supplies the newest entry. If it has left the service, name another one.',
    },
    {
      what: 'The whole log, replayed: every entry, in order, none changed, and what each of them changed.',
      command: `holdfast log audit --log ${quoted(about.log)} ${trusting} | grep '^GOOD'`,
      expect: [OUTCOMES.good],
      note: 'Keep what you saw (--seen) and compare it with others (--mirror): only a comparison reveals a log that shows different people different histories.',
    },
  ];
}

const simulated = ({ development }: Publication['about']): string =>
  development ? ' --allow-simulated' : '';
