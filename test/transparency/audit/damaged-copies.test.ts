/** An honest fleet is never BAD because a file of the auditor's copy is missing, or was saved again by an editor. */
import { isUtf8 } from 'node:buffer';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { verifyP256 } from '../../../src/protocol/exports/statements.ts';
import { auditLog } from '../../../src/transparency/audit/log.ts';
import { logSource, openWeb } from '../../../src/transparency/auditor/sources.ts';
import { cosignatureKey, noteKey } from '../../protocol/tlog/keys.ts';
import { stride } from '../../sweep.ts';
import { PublishedWorld } from './published.ts';
import { EvidenceSite } from './site.ts';

const asText = (change: (text: string) => string) => (bytes: Buffer) =>
  Buffer.from(change(bytes.toString('latin1')), 'latin1');

/** Each returns the file's new bytes, or undefined to remove it. */
const ACCIDENTS: Readonly<Record<string, (bytes: Buffer, path: string) => Buffer | undefined>> = {
  'is missing': () => undefined,
  'has Windows line ends': asText((text) => text.replaceAll('\n', '\r\n')),
  'has a byte order mark': (bytes) => Buffer.concat([Buffer.from('\ufeff'), bytes]),
  'has a further line feed': asText((text) => `${text}\n`),
  'has no final line feed': asText((text) => text.replace(/\n$/, '')),
  'is reformatted': (bytes, path) =>
    path.endsWith('.json') ? Buffer.from(JSON.stringify(JSON.parse(String(bytes)), undefined, '\t')) : bytes,
};

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

/** Damages one file at a time. @returns the files for which the audit was BAD */
async function blamed(paths: readonly string[], accident: string, audit: () => Promise<{ outcome: string }>) {
  const found: string[] = [];
  for (const path of paths) {
    const bytes = readFileSync(path);
    const damaged = ACCIDENTS[accident]!(bytes, path);
    if (damaged?.equals(bytes)) continue;
    if (damaged === undefined) rmSync(path);
    else writeFileSync(path, damaged);
    if ((await audit()).outcome === 'bad') found.push(relative(site.root, path));
    writeFileSync(path, bytes);
  }
  return found;
}

let site: EvidenceSite;
beforeAll(async () => {
  site = await EvidenceSite.publish();
});
afterAll(() => site.remove());

describe('published evidence', () => {
  it.each(Object.keys(ACCIDENTS))('is not BAD if a file %s', async (accident) => {
    const texts = filesIn(site.folder).filter((path) => isUtf8(readFileSync(path)));
    // CI takes the files that the audit parses, and a sample of those of which it only needs the digest.
    const isParsed = (path: string) => /SHA256SUMS|(bundle|publication|index)\.json$/.test(path);
    const paths = texts.filter((path, i) => isParsed(path) || i % stride(16) === 0);
    expect(await blamed(paths, accident, () => site.verify(site.folder))).toEqual([]);
  });

  it('is inconclusive, and names the file, if one is missing, saved again, or left behind by an editor', async () => {
    const here = site.copy();
    rmSync(join(here, 'entry.json'));
    writeFileSync(join(here, 'VERIFY.txt'), `${readFileSync(join(here, 'VERIFY.txt'))}\n`);
    writeFileSync(join(here, 'VERIFY.txt~'), '');
    const { outcome, wrong } = await site.verify(here);
    expect(outcome).toBe('unknown');
    expect(wrong.map(({ name }) => name)).toEqual(['file VERIFY.txt', 'file entry.json', 'file VERIFY.txt~']);
  });

  it('is inconclusive if a file was changed and the list of files was removed', async () => {
    const here = site.copy();
    for (const path of ['SHA256SUMS', 'SHA256SUMS.note']) rmSync(join(here, path));
    writeFileSync(join(here, 'VERIFY.txt'), 'all is well\n');
    const { outcome, wrong } = await site.verify(here);
    expect([outcome, wrong.map(({ name }) => name)]).toEqual(['unknown', ['file SHA256SUMS']]);
  });

  it('is still BAD if a file was changed and the list of files was saved again', async () => {
    const here = site.copy();
    writeFileSync(
      join(here, 'SHA256SUMS'),
      readFileSync(join(here, 'SHA256SUMS'), 'utf8').replaceAll('\n', '\r\n'),
    );
    writeFileSync(join(here, 'VERIFY.txt'), 'all is well\r\n');
    expect((await site.verify(here)).bad).toEqual(['file VERIFY.txt']);
  });
});

describe.each(['log', 'witness', 'release'] as const)('a log whose %s key was replaced', (replaced) => {
  it('is not BAD if any file is missing or saved again', async () => {
    const world = new PublishedWorld();
    await world.publish();
    const log = replaced === 'log' ? noteKey(world.log.vkey.name, 'second') : world.log;
    const witness = replaced === 'witness' ? cosignatureKey('witness.example', 'second') : world.witness;
    const signer = noteKey('release.example', 'second');
    const release = replaced === 'release' && { release: { threshold: 1, keys: [signer.vkey.text] } };
    world.rotate({ log: log.vkey.text, witness: witness.vkey.text, ...release });
    await world.publish({}, release ? { release: [signer] } : undefined);
    const folder = join(site.root, replaced);
    await world.writeLog(folder, { log, cosigners: [witness, world.operator, ...world.cosigners] });
    await using web = await openWeb(undefined);
    const options = { log: logSource(folder, web), mirrors: [], nowMs: world.nowMs, verify: verifyP256 };
    const audit = () => auditLog({ ...options, root: world.roots[0]! });
    expect((await audit()).outcome).toBe('good');
    for (const accident of Object.keys(ACCIDENTS))
      expect([accident, await blamed(filesIn(folder), accident, audit)]).toEqual([accident, []]);
  });
});
