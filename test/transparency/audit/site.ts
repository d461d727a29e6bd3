/** A folder of two publications that an operator signed, for tests that check it and change copies of it. */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import type { Finding, Report } from '../../../src/transparency/audit/report.ts';
import { openWeb } from '../../../src/transparency/auditor/sources.ts';
import { verifyFleet } from '../../../src/transparency/auditor/verify-fleet.ts';
import { goodFleet } from '../../protocol/trust/world.ts';
import { commandFolder } from './claims.ts';
import { fleetWithEvidence, publishInto } from './publications.ts';
import { PublishedWorld } from './published.ts';

interface Verified extends Report {
  /** Names of the checks that failed. */
  readonly bad: readonly string[];
  readonly wrong: readonly Finding[];
}

export class EvidenceSite {
  /** A temporary folder, which holds everything below. */
  readonly root: string;
  /** The folder of all publications. */
  readonly folder: string;
  readonly rootFile: string;
  /** The folder of the commands that claims use. */
  readonly commands: string;
  /** The folder of the newest publication. */
  newest = '';
  #copies = 0;

  private constructor() {
    this.root = mkdtempSync(join(tmpdir(), 'holdfast-evidence-'));
    this.folder = join(this.root, 'site');
    this.rootFile = join(this.root, 'root.json');
    this.commands = commandFolder(join(this.root, 'bin'));
  }

  static async publish(): Promise<EvidenceSite> {
    const site = new EvidenceSite();
    const world = new PublishedWorld();
    await world.publish({ fleets: [fleetWithEvidence()] });
    await publishInto(site.folder, world, '2026-06-01T12:00:00Z');
    await world.publish({ fleets: [fleetWithEvidence(), { ...goodFleet(3, 101), evidence: [] }] });
    await world.publish({
      fleets: [fleetWithEvidence(), { ...goodFleet(3, 101), evidence: [], state: 'retiring' }],
    });
    site.newest = await publishInto(site.folder, world, '2026-06-08T12:00:00Z');
    writeFileSync(site.rootFile, world.roots[0]!);
    return site;
  }

  remove(): void {
    rmSync(this.root, { recursive: true });
  }

  /** @param folder by default the newest publication @returns a copy that the test may change */
  copy(folder = this.newest): string {
    this.#copies += 1;
    const copy = join(this.root, `copy-${this.#copies}`);
    cpSync(folder, copy, { recursive: true });
    return copy;
  }

  /**
   * Does what `holdfast verify` does in this process, because the tests would start hundreds of programs
   * otherwise.
   */
  async verify(place: string): Promise<Verified> {
    const web = await openWeb(undefined);
    const policy = { minCosigners: 1, allowSimulated: false };
    const { report } = await verifyFleet({
      verifyTranscript,
      places: [place],
      root: readFileSync(this.rootFile, 'utf8'),
      policy,
      live: false,
      web,
    });
    await web.close();
    const wrong = report.findings.filter(({ result }) => result !== 'good' && result !== 'noted');
    return { ...report, wrong, bad: wrong.filter(({ result }) => result === 'bad').map(({ name }) => name) };
  }
}

/** Replaces a file and its line in the list, as somebody with access to the folder would. */
export function exchange(folder: string, path: string, text: string): void {
  writeFileSync(join(folder, path), text);
  const list = readFileSync(join(folder, 'SHA256SUMS'), 'utf8').split('\n');
  writeFileSync(
    join(folder, 'SHA256SUMS'),
    list.map((line) => (line.endsWith(`  ${path}`) ? `${hash(utf8(text))}  ${path}` : line)).join('\n'),
  );
}
