/**
 * Composes one publication: the files that are derived from the bundle, the additional evidence, VERIFY.txt,
 * the page, and the list of all files. Pure: the CLI (src/operator/cli/operator/evidence.ts) reads and writes
 * the files, and has verified the bundle like one from a stranger.
 */
import { type Id, utf8 } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { hash } from '#protocol/statements';
import { openRoots, parseBundle, parseRoot, parseSignedEntry } from '#protocol/trust';
import { changesBetween } from '../audit/changes.ts';
import { formatList } from './checksums.ts';
import { claimsOf } from './claims/claims.ts';
import { derive, type Files } from './derived.ts';
import { publicationPage } from './page.ts';
import {
  ABOUT_FILE,
  type About,
  BUNDLE_FILE,
  certificateFile,
  folderName,
  formatAbout,
  hasSimulatedTokens,
  LIST_FILE,
  PAGE_FILE,
  PREVIOUS_FILE,
} from './publication.ts';
import type { Listed } from './site-index.ts';
import { verifyText } from './verify-text.ts';

export interface PublicationInput {
  /** The bundle: one line of JSON. */
  readonly bundle: string;
  /** The oldest root that clients may have pinned. */
  readonly firstRoot: string;
  /** UTC, with seconds. */
  readonly published: string;
  /** The CSS that all pages share. */
  readonly look?: string;
  /** The address of the log. */
  readonly log: string;
  /** The files that the entry names, and transcripts, by their path below `files/`. */
  readonly evidence: ReadonlyMap<string, Uint8Array>;
  /** Which of these files are transcripts, and of which fleet. */
  readonly transcripts: About['transcripts'];
  /** The TLS certificates that the nodes show now, in PEM. */
  readonly certificates: readonly { readonly fleet: Id; readonly node: string; readonly pem: string }[];
  /** TLS authorities that the system does not know, in PEM. */
  readonly authorities?: string | undefined;
  /** The page that verifies in a browser. */
  readonly page: Uint8Array;
  /** The operator's vkey, if its key will sign the list (checksums-signature.ts). */
  readonly signer?: string | undefined;
  readonly previous?: { readonly listed: Listed; readonly entry: string } | undefined;
}

export interface Composed {
  readonly listed: Listed;
  readonly files: Files;
}

/** @throws `malformed`, `not-signed` for a bundle that does not verify */
export function compose(input: PublicationInput): Composed {
  const { published, previous, authorities, certificates, signer } = input;
  const bundle = parseBundle(input.bundle);
  const { entry } = parseSignedEntry(bundle.entry);
  const root = openRoots({ pinned: input.firstRoot, chain: bundle.roots });
  const derived = derive(bundle, root);
  const about: About = {
    published,
    namespace: entry.namespace,
    sequence: entry.sequence,
    entry: entry.digest,
    bundle: bundle.digest,
    development: hasSimulatedTokens(entry),
    log: input.log,
    transcripts: input.transcripts,
    certificates: certificates.map(({ fleet, node }) => certificateFile(fleet, node)),
    ...(signer !== undefined && { signer }),
    ...(authorities !== undefined && { authorities: 'authorities.pem' }),
    ...(previous !== undefined && {
      previous: { folder: previous.listed.folder, list: previous.listed.list },
    }),
  };
  const changes = changesBetween(previous && parseEntry(previous.entry), entry);
  const files = new Map<string, Uint8Array>([
    [BUNDLE_FILE, utf8(`${bundle.line}\n`)],
    ...derived.files,
    [`roots/${parseRoot(input.firstRoot).version}.root.json`, utf8(input.firstRoot)],
    ...[...input.evidence].map(([path, bytes]): [string, Uint8Array] => [`files/${path}`, bytes]),
    ...certificates.map(({ fleet, node, pem }): [string, Uint8Array] => [
      certificateFile(fleet, node),
      utf8(pem),
    ]),
    [PAGE_FILE, input.page],
    [ABOUT_FILE, utf8(formatAbout(about))],
  ]);
  if (authorities !== undefined) files.set('authorities.pem', utf8(authorities));
  if (about.previous !== undefined)
    files.set(PREVIOUS_FILE, utf8(`${about.previous.list}  ../${about.previous.folder}/${LIST_FILE}\n`));
  const publication = { about, entry, bundle, root, derived, files, changes };
  const sections = claimsOf(publication);
  files.set('VERIFY.txt', utf8(verifyText(publication, sections)));
  files.set('index.html', utf8(publicationPage(publication, sections, input.look ?? '')));
  const list = utf8(formatList(files));
  files.set(LIST_FILE, list);
  const { namespace, sequence, development } = about;
  const folder = folderName(published, sequence);
  return {
    files,
    listed: { folder, published, namespace, sequence, entry: entry.digest, list: hash(list), development },
  };
}
