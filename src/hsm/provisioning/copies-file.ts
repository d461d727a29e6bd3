/** Reads the file of `holdfast node export-copies`. It needs no token. */
import { decodeText } from '#protocol/api';
import { fail, type Id } from '#protocol/base';
import { type DrillShare, drillEnd, drillHeader, drillShare } from '#protocol/spares';

/** @returns the site for which the file was exported @throws `malformed` if it is incomplete */
export async function readCopies(
  lines: AsyncIterable<string> | Iterable<string>,
  onShare?: (node: Id, share: DrillShare) => void,
): Promise<string> {
  let header: { readonly node: Id; readonly site: string } | undefined;
  let last: string | undefined;
  let read = 0;
  for await (const line of lines) {
    if (header === undefined) header = decodeText(drillHeader, line, 'the first line of the file');
    else {
      if (last !== undefined) {
        const share = decodeText(drillShare, last, 'a share');
        onShare?.(header.node, share);
        read += 1;
      }
      last = line;
    }
  }
  const isWhole =
    last?.startsWith('{"shares"') && decodeText(drillEnd, last, 'the last line').shares === read;
  return header !== undefined && isWhole
    ? header.site
    : fail('malformed', 'the file is not whole: export it again');
}
