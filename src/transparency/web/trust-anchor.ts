/**
 * Chooses the trust anchor for a bundle: a root that the person trusts already, or one that they still have
 * to compare.
 */
import { fromUtf8, type Id, utf8 } from '#protocol/base';
import { hash } from '#protocol/formats';
import type { Found } from './source.ts';

export interface Anchor {
  /** The text of a root.json. */
  readonly text: string;
  /**
   * It came from the party that is checked. (Attack: whoever answers at the address makes up a root, a log
   * and a fleet that go together.) What the nodes signed under their own keys still holds for those who
   * compare the safety number.
   */
  readonly borrowed: boolean;
}

/** As a link names it: whether the file ends with a line feed does not matter. */
export const rootDigest = (text: string): Id => hash(utf8(text.trimEnd()));

/**
 * @param file root.json, as the person chose it
 * @param wanted the digest that a link names
 * @returns nothing where there is no root, or not the one that is wanted
 */
export function anchorFor(
  { files }: Pick<Found, 'files'>,
  file: string | undefined,
  wanted: Id | undefined,
): Anchor | undefined {
  if (file !== undefined) return { text: file, borrowed: false };
  const published = [...files]
    .flatMap(([path, bytes]) => {
      const [, version] = /^roots\/([0-9]+)[.]root[.]json$/.exec(path) ?? [];
      return version === undefined ? [] : [{ version: Number(version), text: fromUtf8(bytes) }];
    })
    .sort((one, other) => one.version - other.version);
  const found =
    wanted === undefined ? published[0] : published.find(({ text }) => rootDigest(text) === wanted);
  return found && { text: found.text, borrowed: wanted === undefined };
}
