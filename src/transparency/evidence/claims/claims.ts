/**
 * The claims of a publication, each with one command that checks it and the output that proves it. VERIFY.txt
 * and the page show them, and test/transparency/audit/evidence.test.ts runs them.
 *
 * The commands (commands.ts) run in the publication's folder. `$ROOT` is the root.json that the reader
 * trusts, from another source.
 */
import type { Publication } from '../publication.ts';
import type { Section } from './claim.ts';
import { fileClaims } from './files.ts';
import { entryClaims, logClaims } from './log.ts';
import { nodeClaims } from './nodes.ts';
import { codeClaims, transcriptClaims } from './origins.ts';
import { liveClaims, wholeFolder } from './programs.ts';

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
