/** Checks the spread of a fleet over regions and operators as `publish` will, while they can still be changed. */
import { describeSpread, type Site, type Spread, sharedOrganisation, spreadViolation } from '#protocol/trust';
import type { Level, Report } from '../report.ts';

/**
 * Reports how the sites are spread over regions and operators.
 * @param level how to report a violation, which only a log refuses
 */
export function checkSpread(report: Report, sites: readonly Site[], spread: Spread, level: Level): void {
  const threshold = Math.floor(sites.length / 2) + 1;
  const violation = spreadViolation(sites, threshold, spread);
  const described = describeSpread(sites, threshold);
  if (violation !== undefined) {
    const { region, operator } = violation.evidence ?? {};
    const advice = operator === undefined ? '' : ', unless the root demands only a spread over regions';
    const refusal = `A transparency log refuses this fleet${advice}. The ceremony makes these names permanent`;
    report.add(level, 'spread', `${violation.message}: ${region ?? operator}. ${refusal}`);
  } else if (new Set(sharedOrganisation(sites, threshold)).size > 1)
    report.add('warning', 'spread', `${described} If so, give all its sites the same name`);
  else report.add('ok', 'spread', described);
}
