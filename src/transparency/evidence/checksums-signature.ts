/**
 * The operator's signature of the list of files (SHA256SUMS). It shows who published. The countersigning key
 * signs a C2SP signed note beside the list, with a time, in the form of its cosignatures
 * (c2sp.org/tlog-cosignature):
 *
 *   holdfast/evidence-list/v1
 *   <folder of the publication: date and entry>
 *   <SHA-256 of SHA256SUMS, hex>
 *
 *   — <operator's key> <base64( 4 key id | 8 time | 64 signature )>
 *
 * It cannot pass as a checkpoint, whose second line is a number. (Attack: a list that a verifier of the same
 * key accepts as a tree.)
 */

import { fromUtf8, HoldfastError, type Id, sentence, utf8 } from '#protocol/base';
import { formatNote, parseNote, type SignBytes, type Vkey } from '#protocol/notes';
import { hash } from '#protocol/statements';
import { cosign, cosignatureTime } from '#protocol/tlog';
import { isoTime } from '#protocol/trust';
import { type Finding, finding } from '../audit/report.ts';
import type { Files } from './derived.ts';
import { ABOUT_FILE, type About, folderName, LIST_FILE, LIST_NOTE_FILE } from './publication.ts';

const TYPE = 'holdfast/evidence-list/v1';

const listText = (folder: string, list: Id): string => `${TYPE}\n${folder}\n${list}\n`;

/** @throws `not-signed` if `sign` does not use the key of `vkey` */
export async function signList(
  { folder, list }: { readonly folder: string; readonly list: Id },
  {
    vkey,
    sign,
    timeSeconds,
  }: { readonly vkey: Vkey; readonly sign: SignBytes; readonly timeSeconds: number },
): Promise<Uint8Array> {
  const text = listText(folder, list);
  return utf8(formatNote({ text, signatures: [await cosign(text, vkey, timeSeconds, sign)] }));
}

/**
 * @param about the publication's own description; undefined if it is invalid, which is bad in itself
 * @param operator the operator's key in the roots
 */
export function auditListNote(files: Files, about: About | undefined, operator: Vkey): Finding {
  const list = hash(files.get(LIST_FILE) ?? new Uint8Array());
  const note = files.get(LIST_NOTE_FILE);
  const evidence = { list, operator: operator.name };
  if (note === undefined && about?.signer !== undefined)
    return finding(
      'list',
      'unknown',
      `The operator signed the list of files when this was published, but the file with that signature, ${LIST_NOTE_FILE}, is missing.`,
      evidence,
    );
  if (note === undefined)
    return finding(
      'list',
      'unknown',
      `NOBODY SIGNED the list of files: it was published without the operator's key, or somebody else replaced the list. Only its digest protects the page, VERIFY.txt and the certificates: compare it with the feed as you or others got it: ${list}`,
      evidence,
    );
  if (!files.has(ABOUT_FILE))
    return finding('list', 'unknown', `Its signature cannot be checked without ${ABOUT_FILE}.`, evidence);
  try {
    const read = parseNote(fromUtf8(note));
    if (about === undefined || read.text !== listText(folderName(about.published, about.sequence), list))
      return finding(
        'list',
        'bad',
        'What was signed is another list of files, or that of another publication.',
        evidence,
      );
    const time = cosignatureTime(read, operator);
    if (time === undefined)
      return finding(
        'list',
        'bad',
        "The list of files is not signed by the operator's key of the roots.",
        evidence,
      );
    const at = isoTime(time * 1000);
    return finding('list', 'good', `The operator (${operator.name}) signed the list of files at ${at}.`, {
      ...evidence,
      at,
    });
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return finding('list', 'bad', `${LIST_NOTE_FILE}: ${sentence(error.message)}`, {
      ...evidence,
      ...error.evidence,
    });
  }
}
