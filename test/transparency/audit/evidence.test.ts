/** `holdfast verify` accepts the evidence that an operator publishes, and notices every changed file. */

import { readdirSync, readFileSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { parseCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { parseNote } from '../../../src/protocol/tlog/note.ts';
import type { Report } from '../../../src/transparency/audit/report.ts';
import { signList } from '../../../src/transparency/evidence/checksums-signature.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { cosignatureKey } from '../../protocol/tlog/keys.ts';
import { refused } from '../../refusal.ts';
import { readClaims, runClaim } from './claims.ts';
import type { Printed } from './printed.ts';
import { fleetWithEvidence, publishInto } from './publications.ts';
import { PublishedWorld } from './published.ts';
import { EvidenceSite, exchange } from './site.ts';

const BUSY_MS = 300_000;
let site: EvidenceSite;
beforeAll(async () => {
  site = await EvidenceSite.publish();
});
afterAll(() => site.remove());

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)));

describe('published evidence', () => {
  it(
    'is accepted by the CLI as a folder of all publications, as one publication, and as a URL',
    async () => {
      for (const place of [site.folder, site.newest])
        expect(await site.verify(place)).toMatchObject({ outcome: 'good', wrong: [] });
      const server = createServer(({ url = '' }, response) => {
        const file = join(site.folder, url);
        if (statSync(file, { throwIfNoEntry: false })?.isFile()) response.end(readFileSync(file));
        else response.writeHead(404).end();
      });
      await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
      const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      try {
        for (const place of [`${address}/`, `${address}/${relative(site.folder, site.newest)}/index.html`])
          expect(await site.verify(place)).toMatchObject({ outcome: 'good', wrong: [] });
      } finally {
        server.close();
        server.closeAllConnections();
      }
    },
    BUSY_MS,
  );

  it(
    'is refused with the name of any changed file',
    async () => {
      for (const file of filesIn(site.newest).filter(
        (one) => !['bundle.json', 'SHA256SUMS', 'SHA256SUMS.note'].includes(one),
      )) {
        const here = site.copy();
        writeFileSync(join(here, file), 'something else\n');
        const { bad } = await site.verify(here);
        expect([file, bad]).toEqual([file, expect.arrayContaining([`file ${file}`])]);
      }
      const here = site.copy();
      writeFileSync(
        join(here, 'bundle.json'),
        readFileSync(join(here, 'bundle.json'), 'utf8').replace('Operator 1', 'Operator 9'),
      );
      const { code, out } = await holdfast('verify', here, '--root', site.rootFile, '--json');
      const { findings } = JSON.parse(out) as Printed<Report>;
      expect(code).toBe(1);
      expect(findings.filter(({ result }) => result === 'bad').map(({ name }) => name)).toEqual(
        expect.arrayContaining(['release', 'file bundle.json']),
      );
    },
    BUSY_MS,
  );

  it(
    'is refused if a file derived from the bundle was changed together with its line in SHA256SUMS',
    async () => {
      for (const file of ['fleets', 'signatures', 'entry.json', 'publication.json']) {
        const here = site.copy();
        const path = filesIn(here).find((one) => one.startsWith(file))!;
        const text =
          file === 'publication.json'
            ? readFileSync(join(here, path), 'utf8').replace('"sequence": 3', '"sequence": 2')
            : 'something else\n';
        exchange(here, path, text);
        expect([path, (await site.verify(here)).bad]).toEqual([path, [`file ${path}`, 'list']]);
      }
    },
    BUSY_MS,
  );

  it(
    'says that it is for development',
    async () => {
      const here = site.copy();
      exchange(
        here,
        'publication.json',
        readFileSync(join(here, 'publication.json'), 'utf8').replace(
          '"development": false',
          '"development": true',
        ),
      );
      expect((await site.verify(here)).bad).toEqual(['file publication.json', 'list']);
    },
    BUSY_MS,
  );

  it(
    'is signed by the operator, so that nobody can replace a file together with its line in SHA256SUMS',
    async () => {
      for (const path of ['VERIFY.txt', 'index.html', 'verify.html']) {
        const here = site.copy();
        exchange(here, path, 'all is well\n');
        expect([path, (await site.verify(here)).bad]).toEqual([path, ['list']]);
      }
      const { findings } = await site.verify(site.newest);
      expect(findings.find(({ name }) => name === 'list')?.message).toMatch(
        /^The operator \(operator.example.org\) signed the list of files at 2026-/,
      );
    },
    BUSY_MS,
  );

  it(
    'fails verification if the signature is malformed, by another key, or of another publication',
    async () => {
      const note = (folder: string) => join(folder, 'SHA256SUMS.note');
      const other = new PublishedWorld();
      const about = JSON.parse(readFileSync(join(site.newest, 'publication.json'), 'utf8')) as {
        published: string;
        sequence: number;
      };
      const listed = {
        folder: relative(site.folder, site.newest),
        list: hash(readFileSync(join(site.newest, 'SHA256SUMS'))),
      };
      const forged = async (signed: typeof listed, by = other.operator) => {
        const here = site.copy();
        writeFileSync(note(here), await signList(signed, { ...by, timeSeconds: 1_780_000_000 }));
        return here;
      };
      // Both worlds have the same keys. The honest one comes first.
      expect((await site.verify(await forged(listed))).bad).toEqual([]);
      const swapped = await forged(listed, cosignatureKey('thief.example'));
      const moved = await forged({ ...listed, folder: `2026-06-07-entry-${about.sequence}` });
      const older = await forged({ ...listed, list: hash(utf8('another list')) });
      const none = site.copy();
      writeFileSync(note(none), 'trust us\n');
      const altered = site.copy();
      writeFileSync(note(altered), readFileSync(note(altered), 'utf8').replace(/.{8}\n$/, 'AAAAAAA=\n'));
      for (const here of [swapped, moved, older, none, altered])
        expect((await site.verify(here)).bad).toEqual(['list']);
    },
    BUSY_MS,
  );

  it(
    'says on its page and in VERIFY.txt if it is unsigned, and then never verifies, nor does evidence with a new SHA256SUMS',
    async () => {
      const world = new PublishedWorld();
      await world.publish({ fleets: [fleetWithEvidence()] });
      const unsigned = await publishInto(join(site.root, 'outsider'), world, '2026-06-01T12:00:00Z', false);
      for (const name of ['index.html', 'VERIFY.txt'])
        expect(readFileSync(join(unsigned, name), 'utf8').replaceAll('\n', ' ')).toContain(
          'NOBODY SIGNED THE LIST',
        );
      const [first] = readClaims(readFileSync(join(unsigned, 'VERIFY.txt'), 'utf8'));
      expect(await runClaim(first!.command, unsigned, site.commands, site.rootFile)).toBe(first!.expected);
      expect(first!.expected).toMatch(/^COULD NOT TELL/);
      const stripped = site.copy();
      unlinkSync(join(stripped, 'SHA256SUMS.note'));
      exchange(
        stripped,
        'publication.json',
        readFileSync(join(stripped, 'publication.json'), 'utf8').replace(/ {2}"signer": .*\n/, ''),
      );
      for (const here of [unsigned, stripped]) {
        const { outcome, wrong } = await site.verify(here);
        expect([outcome, wrong.map(({ name, result }) => `${name}: ${result}`)]).toEqual([
          'unknown',
          ['list: unknown'],
        ]);
        expect(wrong[0]?.message).toMatch(/^NOBODY SIGNED the list of files/);
      }
      const { code, out } = await holdfast('verify', unsigned, '--root', site.rootFile);
      expect([code, out]).toEqual([2, expect.stringMatching(/UNKNOWN +list +NOBODY SIGNED/)]);
    },
    BUSY_MS,
  );

  it('has a signature that cannot be mistaken for a checkpoint of a log', async () => {
    const { text } = parseNote(readFileSync(join(site.newest, 'SHA256SUMS.note'), 'utf8'));
    expect(text.split('\n')[0]).toBe('holdfast/evidence-list/v1');
    expect(() => parseCheckpoint(text)).toThrow(refused('malformed'));
  });

  it(
    'is refused with an extra file or a malicious SHA256SUMS',
    async () => {
      const more = site.copy();
      writeFileSync(join(more, 'files', 'letter.txt'), 'trust us\n');
      expect((await site.verify(more)).bad).toEqual(['file files/letter.txt']);
      for (const line of ['/etc/passwd', '../root.json', 'files/../../root.json', 'a\n\nb']) {
        const here = site.copy();
        writeFileSync(
          join(here, 'SHA256SUMS'),
          `${readFileSync(join(here, 'SHA256SUMS'), 'utf8')}${'0'.repeat(64)}  ${line}\n`,
        );
        expect([line, (await site.verify(here)).bad]).toEqual([line, ['file SHA256SUMS', 'list']]);
      }
    },
    BUSY_MS,
  );

  it(
    'has a history that nobody can rewrite: replaced publications, a shorter index and changed pages are detected',
    async () => {
      const [first = ''] = readdirSync(site.folder).sort();
      const rewritten = site.copy(site.folder);
      exchange(join(rewritten, first), 'VERIFY.txt', 'all is well\n');
      expect((await site.verify(rewritten)).bad).toEqual([`publication ${first}`]);
      const index = JSON.parse(readFileSync(join(site.folder, 'index.json'), 'utf8')) as {
        publications: { list: string }[];
      };
      const helped = site.copy(rewritten);
      index.publications[0]!.list = hash(readFileSync(join(helped, first, 'SHA256SUMS')));
      writeFileSync(join(helped, 'index.json'), JSON.stringify(index));
      expect((await site.verify(helped)).bad).toEqual([`publication ${relative(site.folder, site.newest)}`]);
      const cut = site.copy(site.folder);
      writeFileSync(
        join(cut, 'index.json'),
        JSON.stringify({
          ...JSON.parse(readFileSync(join(site.folder, 'index.json'), 'utf8')),
          publications: index.publications.slice(1),
        }),
      );
      expect((await site.verify(cut)).bad).toEqual([`publication ${relative(site.folder, site.newest)}`]);
      for (const page of ['index.html', 'feed.xml']) {
        const here = site.copy(site.folder);
        writeFileSync(join(here, page), 'trust us\n');
        expect((await site.verify(here)).bad).toEqual([`file ${page}`]);
      }
    },
    BUSY_MS,
  );
});
