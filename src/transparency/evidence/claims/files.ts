/** Claims about the files of a publication: that they are as they were listed, signed and announced. */
import { hash } from '#protocol/statements';
import { LIST_FILE, LIST_NOTE_FILE, PAGE_FILE, PREVIOUS_FILE, type Publication } from '../publication.ts';
import { UNSIGNED } from '../texts.ts';
import type { Claim } from './claim.ts';
import { digestOf, VERIFIED, VERIFY_LIST_NOTE } from './commands.ts';

export function fileClaims({ about, files }: Publication): readonly Claim[] {
  const page = files.get(PAGE_FILE);
  return [
    {
      what: 'Every file is as it was listed when this was published.',
      command: `sha256sum --check --quiet --strict ${LIST_FILE} && echo as listed`,
      expect: ['as listed'],
      ...(about.signer === undefined && { note: UNSIGNED }),
    },
    ...(about.signer === undefined ? [] : SIGNED),
    {
      what: 'The list is the one that the feed announced. Compare with the feed as you, or others, got it at the time.',
      command: `grep -c "$(${digestOf(LIST_FILE)})" ../feed.xml`,
      expect: ['1'],
    },
    ...(about.previous === undefined ? [] : [follows(about.previous.folder)]),
    ...(page === undefined ? [] : [isBuilt(page)]),
  ];
}

const SIGNED: readonly Claim[] = [
  {
    what: 'The note that the operator signed contains the digest of that list.',
    command: `grep -c "^$(${digestOf(LIST_FILE)})$" ${LIST_NOTE_FILE}`,
    expect: ['1'],
  },
  {
    what: 'The operator signed that note, with the key that countersigns the log. A claim below compares that key with the root.',
    command: VERIFY_LIST_NOTE,
    expect: [VERIFIED],
  },
];

function follows(previous: string): Claim {
  return {
    what: 'This publication follows the one before, whose list is unchanged.',
    command: `sha256sum --check ${PREVIOUS_FILE}`,
    expect: [`../${previous}/${LIST_FILE}: OK`],
  };
}

function isBuilt(page: Uint8Array): Claim {
  return {
    what: 'The page that verifies in a browser is the one that was built from the sources (npm run verify-page prints this digest).',
    command: digestOf(PAGE_FILE),
    expect: [hash(page)],
  };
}
