/**
 * The top-level files of an evidence site: the index page, and the feed (Atom, RFC 4287), which announces each
 * publication with the digest of its checksum list. Both are regenerated from `index.json` each time, and their
 * text about earlier publications does not change.
 */

import { id } from '#protocol/api';
import { fail, type Id, jsonText, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { BRAND, htmlPage, lines, markup } from './html.ts';
import { EVIDENCE_STYLE, warning } from './page.ts';
import { PAGE_FILE } from './publication.ts';
import { labelled, type TokenNotice } from './texts.ts';

export const INDEX_FILE = 'index.json';

const publication = v.strictObject({
  folder: v.pipe(v.string(), v.regex(/^[0-9]{4}-[0-9]{2}-[0-9]{2}-entry-[1-9][0-9]*$/)),
  published: v.isoTime(),
  namespace: v.pipe(v.text(255), v.minLength(1)),
  sequence: v.int(1),
  entry: id,
  /** SHA-256 of the publication's list of files. */
  list: id,
  development: v.boolean(),
});

const index = v.strictObject({
  type: v.literal('holdfast/evidence-index/v1'),
  /** The oldest first. */
  publications: v.pipe(v.array(publication), v.minLength(1), v.maxLength(10_000)),
  /** SHA-256 of the files beside the index. */
  files: v.strictObject({ 'index.html': id, 'feed.xml': id }),
});

export type Listed = v.Output<typeof publication>;
export type Index = Omit<v.Output<typeof index>, 'type'>;

/** A publication with the changes since the previous one (changes.ts). */
export interface ListedWithChanges extends Listed {
  readonly changes: readonly string[];
  readonly notice?: TokenNotice | undefined;
}

/**
 * Generates the top-level files of the site, by name. The index comes last, because it has the digests of the other
 * files.
 */
export function indexFiles(
  listedWithChanges: readonly ListedWithChanges[],
  look = '',
): ReadonlyMap<string, string> {
  const publications = listedWithChanges.map(({ changes: _, notice: __, ...listed }) => listed);
  const page = indexPage(listedWithChanges, look);
  const atom = feed(listedWithChanges);
  const files: Index['files'] = { 'index.html': hash(utf8(page)), 'feed.xml': hash(utf8(atom)) };
  const json = jsonText({ type: 'holdfast/evidence-index/v1', publications, files });
  return new Map([
    ['index.html', page],
    ['feed.xml', atom],
    [INDEX_FILE, json],
  ]);
}

/** @throws `malformed` */
export function parseIndex(text: string): Index {
  const value = v.parseJson(text, INDEX_FILE);
  const { publications, files } = v.decodeJson(index, value, INDEX_FILE);
  return { publications, files };
}

/** @throws `alarm` if there is none */
const newest = (publications: readonly ListedWithChanges[]): ListedWithChanges =>
  publications.at(-1) ?? fail('alarm', 'nothing was published');

function indexPage(publications: readonly ListedWithChanges[], look: string): string {
  const { namespace, notice } = newest(publications);
  const title = labelled(`Evidence of the fleets of ${namespace}`, notice);
  const rows = [...publications].reverse();
  const body = markup`<main class="page">
${BRAND}
<h1>${title}</h1>
${notice ? warning(notice.text) : ''}
<section class="card">
<p>Here is who vouches for the keys of a backup vault. The newest publication is
<a href="${newest(publications).folder}/index.html">entry ${newest(publications).sequence}</a>, of ${newest(publications).published}.</p>
<p><a class="button primary" href="${newest(publications).folder}/${PAGE_FILE}">Check it in your browser</a></p>
</section>
<p>Each change, and each new cosignature, is published here, so that anybody can check it.
What was published is never changed; each publication names the digest of the one before. <a href="feed.xml">Follow the feed</a>, and keep the
digests in it: they reveal a history that was rewritten.</p>
<p>In a terminal, check them with <code>holdfast verify</code> and the address of this page, or by hand as each publication says.</p>
<table>
<thead><tr><th scope="col">published</th><th scope="col">entry</th><th scope="col">SHA-256 of its list of files</th></tr></thead>
<tbody>
${lines(rows, ({ folder, published, sequence, list }) => markup`<tr><th scope="row"><a href="${folder}/index.html">${published}</a></th><td>${sequence}</td><td><code>${list}</code></td></tr>`)}
</tbody>
</table>
</main>`;
  return htmlPage({
    title,
    body,
    style: look + EVIDENCE_STYLE,
    head: markup`<link rel="alternate" type="application/atom+xml" href="feed.xml" title="${title}">`,
  });
}

function feed(publications: readonly ListedWithChanges[]): string {
  const { namespace, notice, published } = newest(publications);
  const title = labelled(`Evidence of the fleets of ${namespace}`, notice);
  return markup`<?xml version="1.0" encoding="utf-8"?>
<feed xmlns="http://www.w3.org/2005/Atom">
<id>${urnOf(hash(utf8(`holdfast/evidence-feed ${namespace}`)))}</id>
<title>${title}</title>
<updated>${published}</updated>
<author><name>${namespace}</name></author>
<link rel="alternate" type="text/html" href="index.html"/>
${lines([...publications].reverse(), entryOf)}
</feed>
`.text;
}

function entryOf({
  folder,
  published,
  namespace,
  sequence,
  entry,
  list,
  notice,
  changes,
}: ListedWithChanges) {
  return markup`<entry>
<id>${urnOf(list)}</id>
<title>${labelled(`Entry ${sequence} of ${namespace}`, notice)}</title>
<updated>${published}</updated>
<link rel="alternate" type="text/html" href="${folder}/index.html"/>
<content type="text">${[`SHA-256 of the list of files: ${list}`, `Digest of the entry: ${entry}`, ...changes].join('\n')}</content>
</entry>`;
}

/**
 * Makes a UUID URN from a digest (RFC 9562, section 5.8), so that a publication has the same id in every copy
 * of the feed.
 */
function urnOf(digest: Id): string {
  const hex = `${digest.slice(0, 12)}8${digest.slice(13, 16)}8${digest.slice(17, 32)}`;
  return `urn:uuid:${[hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-')}`;
}
