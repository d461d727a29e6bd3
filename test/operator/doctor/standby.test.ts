/**
 * Tests that `doctor` warns if the root's rule for its standby is weaker than the hosts demand, as can happen after
 * a handover to TPM custody.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { CeremonyHistory } from '../../../src/operator/deployment/ceremonies/history.ts';
import type { Deployment } from '../../../src/operator/deployment/deployment.ts';
import { checkStandbyWitness } from '../../../src/operator/doctor/standby-witness.ts';
import { writeAtomically } from '../../../src/platform/files/atomic-write.ts';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';
import { rootKeyId } from '../../../src/protocol/trust/standby-witness.ts';
import { OFFER } from '../../../src/transparency/witness/partner-files.ts';
import { ROOT_KEYS, STANDBY, standbyRoot } from '../../protocol/trust/standby-world.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-doctor-'));
afterAll(() => rmSync(folder, { recursive: true }));
const at = (path: string) => join(folder, path);

const [root, url] = [await standbyRoot(), 'https://witness.example'];
const log = { vkey: root.log.text, operatorUrl: url, rootKey: toBase64url(ROOT_KEYS.witness.publicKey) };
writeAtomically(at('roots/1.root.json'), root.text);
writeAtomically(at('offer.json'), JSON.stringify({ type: OFFER, vkey: root.witness.text, url, log }));
const deployment: Partial<Deployment> = {
  at,
  level: 'logged',
  logged: { witness: 'offer.json', cosigners: [], measurements: [] },
};

test.for([
  [2, 600, false],
  [3, 600, true],
  [2, 601, true],
])(
  'doctor warns if hosts require more cosigners or a longer wait than the root’s standby-witness rule (%i cosigners, %i seconds, warns: %s)',
  async ([threshold, waitSeconds, warns]) => {
    const policy = { standby: rootKeyId(STANDBY), threshold };
    const ceremonies = { policy, tpmCustody: [{ published: { waitSeconds } }] } as CeremonyHistory;
    const lines: string[] = [];
    await checkStandbyWitness(
      { add: (...line) => void lines.push(line.join()) },
      deployment as Deployment,
      ceremonies,
    );
    expect(lines.join().includes('than the hosts demand')).toBe(warns);
  },
);
