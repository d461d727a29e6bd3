/**
 * Generates VERIFY.txt: every claim with its command and the expected output, as plain text for a terminal.
 */
import { BUNDLE_PROVES_NOT } from '../audit/bundle.ts';
import { LIVE_PROVES_NOT } from '../audit/live.ts';
import type { Section } from './claims/claim.ts';
import type { Publication } from './publication.ts';
import { oneLine, tokenNoticeOf, wrapped } from './texts.ts';

/** @param sections from claims.ts */
export function verifyText({ about, entry }: Publication, sections: readonly Section[]): string {
  const notice = tokenNoticeOf(entry);
  const banner = notice ? [...wrapped(notice.text), ''] : [];
  const head = [
    `Entry ${entry.sequence} of ${about.namespace}, published ${about.published}`,
    '',
    ...banner,
    ...wrapped(
      'Each claim is followed by one command ("$") and by what it prints (">") when the claim holds. Run them in this folder, with bash, ' +
        'coreutils, grep and OpenSSL 3; "holdfast" is this project. Read a command before you run it: this text comes from the party that you audit.',
    ),
    '',
    ...wrapped(
      'ROOT is the root.json that you trust: from the app, from somebody you know, from paper. Do not take it from here.',
    ),
    '',
    '    export ROOT=/path/to/root.json',
    '',
  ];
  let number = 0;
  const body = sections.flatMap(({ title, claims }) => [
    title,
    '-'.repeat(title.length),
    '',
    ...claims.flatMap(({ what, command, expect, note }) => {
      number += 1;
      return [
        ...wrapped(`${number}. ${what}`),
        '',
        `    $ ${oneLine(command)}`,
        ...expect.map((line) => `    > ${oneLine(line)}`),
        '',
        ...(note === undefined ? [] : [...wrapped(note), '']),
      ];
    }),
  ]);
  const proves = [
    'What none of this proves',
    '------------------------',
    '',
    ...[...BUNDLE_PROVES_NOT, LIVE_PROVES_NOT].flatMap((sentence) => wrapped(`- ${sentence}`)),
  ];
  return `${[...head, ...body, ...proves].join('\n')}\n`;
}
