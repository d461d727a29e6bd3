/** Lists the objects of an S3-compatible store (ListObjectsV2, ListObjectVersions), for s3.ts and s3-kept.ts. */

import { refuse, tag } from './s3-answer.ts';
import { ask, isGood, type S3Location, textOf } from './s3-request.ts';

/** A page must fit into a document that `textOf` reads whole. A key has up to 1,024 bytes. */
const PAGE_KEYS = 40;

/**
 * Yields the documents of a listing, one after the other.
 * @param markers the parameters that ask for the next page, and the elements that say their values
 * @throws `configuration` if the credentials do not allow it; `path` if there is no bucket
 */
export async function* pages(
  location: S3Location,
  query: Readonly<Record<string, string>>,
  markers: Readonly<Record<string, string>>,
): AsyncGenerator<string> {
  for (let more: Record<string, string> | undefined = {}; more !== undefined; ) {
    const answer = await ask(location, 'GET', undefined, { 'max-keys': String(location.pageKeys ?? PAGE_KEYS), ...query, ...more });
    if (!isGood(answer)) return refuse(location, '', answer);
    const page = await textOf(location, answer);
    yield page;
    const next = Object.entries(markers).map(([name, element]) => [name, readXml(tag(page, element) ?? '')] as const);
    more = tag(page, 'IsTruncated') === 'true' && next[0]?.[1] ? Object.fromEntries(next) : undefined;
  }
}

/** Returns all values of an element of the listing, such as every `Key` in `Contents`. @throws errors of `pages` */
export async function list(location: S3Location, query: Readonly<Record<string, string>>, within: string, name: string): Promise<string[]> {
  const found: string[] = [];
  for await (const page of pages(location, { 'list-type': '2', ...query }, { 'continuation-token': 'NextContinuationToken' })) {
    for (const [, one = ''] of page.matchAll(new RegExp(`<${within}>(.*?)</${within}>`, 'gs'))) {
      const value = tag(one, name);
      if (value !== undefined) found.push(readXml(value));
    }
  }
  return found;
}

const CHARACTERS: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

const CODE_POINT_MAX = 0x10ffff;

/** Replaces references to characters (XML 1.0, section 4.1). Leaves those that name none. */
export function readXml(text: string): string {
  return text.replace(/&(?:#(\d+)|#x([0-9a-f]+)|(\w+));/gi, (whole, decimal?: string, hex?: string, name?: string) => {
    if (name !== undefined) return Object.hasOwn(CHARACTERS, name) ? (CHARACTERS[name] as string) : whole;
    const point = decimal === undefined ? Number.parseInt(hex ?? '', 16) : Number(decimal);
    const character = point > CODE_POINT_MAX ? undefined : String.fromCodePoint(point);
    return character?.isWellFormed() ? character : whole;
  });
}
