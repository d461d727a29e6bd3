/**
 * A ceremony cannot be repeated, so its transcript must verify in every later release. If a change of a plan
 * fails this test, undo it for old transcripts in src/operator/ceremony/transcript/legacy-plans.ts. The fixtures are never made
 * again.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RehearsalPrompter } from '../../src/operator/ceremony/run/rehearsal.ts';
import { bytesToSign } from '../../src/operator/ceremony/transcript/signature.ts';
import { type Line, SIGNATURE } from '../../src/operator/ceremony/transcript/transcript.ts';
import { verifyTranscript } from '../../src/operator/ceremony/transcript/verify.ts';
import { NO_ID, toBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { refused } from '../refusal.ts';
import { RELEASES } from './releases.ts';
import { releasesWith, unpack } from './stored-fixtures.ts';

/** `before-0.2` is of no release. Its plans are between those of 0.1 and 0.2. */
const folders = new Map([
  ...['before-0.2', ...RELEASES.map(({ version }) => version)].map(
    (version) => [version, unpack(version, 'ceremonies')] as const,
  ),
  ...releasesWith('adopted', '0.2').map(
    ({ version }) => [`${version}, adopted token`, unpack(version, 'adopted')] as const,
  ),
]);
afterAll(() => {
  for (const folder of folders.values()) rmSync(folder, { recursive: true });
});

const read = (version: string, plan: string, file: string): string =>
  readFileSync(join(`${folders.get(version)}`, plan, file), 'utf8');

describe.each([...folders])('the transcripts of %s', (version, folder) => {
  test.each(readdirSync(folder))('%s verifies, and produces the same files as it did then', (plan) => {
    const { head, lines, signers, exceptions, files, compared } = JSON.parse(
      read(version, plan, 'verified.json'),
    );
    const published = Object.fromEntries(
      (compared as string[]).map((file) => [file, read(version, plan, file)]),
    );
    const verified = verifyTranscript(read(version, plan, 'transcript.jsonl'), published);
    expect(verified).toMatchObject({ plan, head, lines, signers, exceptions });
    expect(verified.files).toEqual(files);
  });
});

/** Changes a transcript as all its signers together could, so that only the check against the plan can refuse it. */
async function rewritten(
  version: string,
  plan: string,
  change: (line: Line, lines: readonly Line[]) => Line | readonly Line[],
) {
  const room = new RehearsalPrompter();
  let text = read(version, plan, 'transcript.jsonl');
  for (const { name, key } of verifyTranscript(text).signers)
    text = text.replaceAll(key, room.signerOf(name).key);
  const lines: Line[] = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const written: string[] = [];
  for (const line of lines.flatMap((one) => change(one, lines))) {
    const last = written.at(-1);
    const next = {
      ...line,
      sequence: written.length + 1,
      previous: last === undefined ? NO_ID : hash(utf8(last)),
    };
    const [name = ''] = line.who ?? [];
    if (line.step === SIGNATURE)
      next.facts = {
        ...line.facts,
        signature: toBase64url(await room.signerOf(name).sign(bytesToSign({ ...next, name }))),
      };
    written.push(JSON.stringify(next));
  }
  return `${written.join('\n')}\n`;
}

const at = (step: string, change: (line: Line) => Line | readonly Line[]) => (line: Line) =>
  line.step === step ? change(line) : line;
const unsignedAfter = (step: string) => (line: Line, lines: readonly Line[]) =>
  lines[lines.indexOf(line) - 1]?.step === step ? [] : line;

describe('a transcript of 0.1 is still refused', () => {
  test.each([
    [
      'without the comparison of one node',
      'first-fleet',
      at('node-2/keys', () => []),
      refused('malformed', /before a step/),
    ],
    [
      'with the digest of other keys',
      'first-fleet',
      at('node-2/keys', (line) => ({ ...line, facts: { digest: NO_ID } })),
      refused('alarm', /digest of the identity/),
    ],
    [
      'if a custodian did not confirm the opening',
      'first-fleet',
      at('room/opening', (line) => ({ ...line, who: line.who?.slice(0, -1) })),
      refused('malformed', /Custodian 3 did not confirm/),
    ],
    [
      'if an observer did not compare the entry',
      'first-fleet',
      at('fleet/entry', (line) => ({ ...line, who: line.who?.slice(1) })),
      refused('malformed', /Observer 1 did not confirm/),
    ],
    [
      "without a signature after a node's keys",
      'first-fleet',
      unsignedAfter('node-1/keys'),
      refused('not-signed', /did not sign/),
    ],
    [
      'without a signature after an emptied token',
      'retire-fleet',
      unsignedAfter('node-1/empty'),
      refused('not-signed', /did not sign/),
    ],
  ])('%s', async (_, plan, change, refusal) => {
    const text = await rewritten('0.1', plan, change);
    expect(() => verifyTranscript(text)).toThrow(refusal);
  });
});

test.each([
  ['0.1', 'all of it was refused, but for what is known to be open on this device'],
  ['before-0.2', 'the token refused every attempt, except those known to succeed on this device'],
  ['0.2', 'the token refused every attempt, except those known to succeed on this HSM'],
])(
  'an exception worded as in %s excuses a token that failed the misuse test, and no other wording does',
  async (version, must) => {
    const excusing = (words: string) =>
      rewritten(
        version,
        'tls-renewal',
        at('node-1/misuse', (line) => [
          {
            ...line,
            step: 'exception',
            who: ['Observer 1'],
            facts: { about: line.step, text: 'the maker knows', must: words },
          },
          { ...line, facts: { ...line.facts, open: ['copy the key'] } },
        ]),
      );
    const [excused, unexcused] = [await excusing(must), await excusing('something else')];
    expect(verifyTranscript(excused).exceptions).toMatchObject([{ must }]);
    expect(() => verifyTranscript(unexcused)).toThrow(refused('alarm', /refused every attempt/));
  },
);
