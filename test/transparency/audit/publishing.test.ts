/** How an operator adds a publication, and the pages in it. */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EvidenceArchive } from '../../../src/operator/evidence/archive.ts';
import { readStylesheet } from '../../../src/operator/evidence/stylesheet.ts';
import { compose } from '../../../src/transparency/evidence/compose.ts';
import { indexFiles } from '../../../src/transparency/evidence/site-index.ts';
import { expectGoldenText } from '../../operator/ceremony/golden.ts';
import { World } from '../../protocol/trust/world.ts';
import { readClaims } from './claims.ts';
import { fleetWithEvidence, inputOf, publishInto } from './publications.ts';
import { PublishedWorld } from './published.ts';
import { EvidenceSite } from './site.ts';

let site: EvidenceSite;
beforeAll(async () => {
  site = await EvidenceSite.publish();
});
afterAll(() => site.remove());

describe('publishing evidence', () => {
  it('stops if an earlier publication was changed, and names the file', async () => {
    const here = site.copy(site.folder);
    const [first = ''] = readdirSync(here).sort();
    writeFileSync(join(here, first, 'VERIFY.txt'), 'all is well\n');
    expect(() => new EvidenceArchive(here)).toThrow(
      expect.objectContaining({ code: 'alarm', evidence: { file: `${first}/VERIFY.txt` } }),
    );
  });

  it('is repeated after an interruption before anything was announced, and leaves nothing half done', async () => {
    const here = site.copy(site.folder);
    const before = readFileSync(join(here, 'index.json'), 'utf8');
    const world = new PublishedWorld();
    await world.publish({ fleets: [fleetWithEvidence()] });
    mkdirSync(join(here, '.making-1'));
    renameSync(join(here, '.making-1'), join(here, '2026-06-09-entry-1'));
    mkdirSync(join(here, '.making-2'));
    await publishInto(here, world, '2026-06-09T12:00:00Z');
    expect(readdirSync(here).filter((name) => name.startsWith('.'))).toEqual([]);
    expect(JSON.parse(readFileSync(join(here, 'index.json'), 'utf8')).publications).toHaveLength(
      JSON.parse(before).publications.length + 1,
    );
  });
});

describe('the published pages', () => {
  const fixed = async () => {
    const world = new World();
    await world.publish({ fleets: [fleetWithEvidence()] });
    return world;
  };

  it('match the reviewed golden files', async () => {
    const world = await fixed();
    const { files, listed } = compose({
      ...(await inputOf(world, '2026-06-15T12:00:00Z')),
      signer: world.operator.vkey.text,
    });
    expectGoldenText(import.meta.url, 'publication.html', Buffer.from(files.get('index.html')!).toString());
    expectGoldenText(import.meta.url, 'VERIFY.txt', Buffer.from(files.get('VERIFY.txt')!).toString());
    for (const [name, text] of indexFiles([{ ...listed, changes: ['+ fleet'] }]))
      expectGoldenText(import.meta.url, name, text);
  });

  it('load nothing, run nothing, and escape everything that an entry contains', async () => {
    const evil = `<script>alert(1)</script>"'$(touch /tmp/evil)    > 1`;
    const fleet = fleetWithEvidence();
    const world = new World();
    await world.publish({
      fleets: [
        {
          ...fleet,
          nodes: fleet.nodes.map((node, i) =>
            i === 0 ? { ...node, region: evil, operator: evil, token: { ...node.token, model: evil } } : node,
          ),
        },
      ],
    });
    const { files } = compose({ ...(await inputOf(world, '2026-06-15T12:00:00Z')), look: readStylesheet() });
    const page = Buffer.from(files.get('index.html')!).toString();
    expect(page).not.toMatch(/<script|<img|<iframe|<link [^>]*stylesheet|javascript:|onload=| src=/i);
    expect(page).toContain(`content="default-src &#39;none&#39;; style-src &#39;unsafe-inline&#39;"`);
    const commandsIn = readClaims(Buffer.from(files.get('VERIFY.txt')!).toString()).map(
      ({ command }) => command,
    );
    expect(commandsIn.join('\n')).not.toContain('evil');
  });
});
