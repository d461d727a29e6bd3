/** Verification names each signer, calls nobody independent, and tells software tokens from a development fleet. */
import { expect, test } from 'vitest';
import { NO_ID, toId } from '../../../src/protocol/base/bytes.ts';
import { CHECK_SUMMARIES } from '../../../src/protocol/trust/check-summaries.ts';
import { auditBundle, BUNDLE_PROVES_NOT } from '../../../src/transparency/audit/bundle.ts';
import { meaningOf } from '../../../src/transparency/audit/explanations.ts';
import { failureOf } from '../../../src/transparency/audit/failures.ts';
import { reportOf } from '../../../src/transparency/audit/report.ts';
import { showReport } from '../../../src/transparency/cli/audit/output.ts';
import { tokenNoticeOf } from '../../../src/transparency/evidence/texts.ts';
import { verdictOf } from '../../../src/transparency/web/verdict.ts';
import { printedBy } from '../../cli/printed.ts';
import { goodFleet, World } from '../../protocol/trust/world.ts';

const RELEASE = toId('ab'.repeat(32));

/** Audits a fleet of five on SoftHSM. @returns also all that the CLI, the page and the evidence say */
async function audited(
  digests: readonly string[],
  allowSimulated: boolean,
  signers?: (world: World) => World['cosigners'],
) {
  const world = new World();
  const fleet = goodFleet(5);
  const token = { model: 'SoftHSM v2', class: 'host', simulated: true } as const;
  const measurements = digests.map((digest) => ({ digest: toId(digest), rebuild: 'npm run release' }));
  const { entry } = await world.publish({
    fleets: [{ ...fleet, measurements, nodes: fleet.nodes.map((node) => ({ ...node, token })) }],
  });
  const { line } = await world.bundle({
    cosigners: signers?.(world) ?? [...world.defaultSigners, world.cosigners[1]!],
  });
  const { findings } = auditBundle(line, world.options({ policy: { allowSimulated } }));
  const screen = await printedBy(async () =>
    showReport(reportOf(findings, BUNDLE_PROVES_NOT), { failureOf, explain: true }),
  );
  const { exitCode } = process;
  process.exitCode = 0;
  const page = verdictOf(findings, false, 'not yet');
  return { world, findings, exitCode, screen, page, notice: tokenNoticeOf(entry) };
}

test.each([false, true])(
  'verification describes software tokens that run a release, with allowSimulated %s',
  async (allowed) => {
    const { exitCode, screen, page, notice } = await audited([RELEASE], allowed);
    expect([exitCode, page.outcome]).toEqual(allowed ? [0, 'good'] : [1, 'bad']);
    for (const text of [screen, `${page.title} ${page.message}`, notice?.text]) {
      expect(text).toMatch(/fewer than 3 of its computers.*controls 3 of them.*guess without limit/);
      expect(text).not.toMatch(/development|protects? nothing|do not trust/i);
    }
  },
);

test.each([[[]], [[RELEASE, NO_ID]]])(
  'software tokens with the measurements %j are reported as a development fleet',
  async (digests) => {
    const { exitCode, screen, page, notice } = await audited(digests, false);
    expect([exitCode, page.title, notice?.label]).toEqual([1, 'Do not trust these keys', 'DEVELOPMENT']);
    expect(screen).toContain('This vault is for development');
  },
);

test('the finding about software tokens hides no other failure', async () => {
  const { screen, page } = await audited([RELEASE], false, (world) => [world.operator, ...world.cosigners]);
  expect(page.title).toBe('Do not trust these keys');
  expect(screen).toContain('Do not trust these keys');
});

test('each signer is named, and nobody is called independent', async () => {
  const { world, findings, screen } = await audited([RELEASE], true);
  for (const { vkey } of [...world.release.slice(0, 2), world.witness, world.operator, ...world.cosigners])
    expect(screen).toContain(vkey.name);
  const texts = [
    screen,
    CHECK_SUMMARIES,
    meaningOf('standby'),
    findings.map((found) => failureOf({ ...found, result: 'bad' })),
  ];
  expect(JSON.stringify(texts)).not.toMatch(
    /independent|another organisation|outside organisation|neither operator/i,
  );
});
