/** Recommends `login.coolingOff.expirySeconds`, so that announced changes expire. */
import { RECOMMENDED_EXPIRY_SECONDS } from '#protocol/registration';
import type { Deployment } from '../deployment/deployment.ts';
import { requireReleaseForExpiry, takesExpiry } from '../deployment/release/expiry.ts';
import type { Release } from '../deployment/release/release.ts';
import type { Report } from '../report.ts';

const SUBJECT = 'announcements';

export async function checkExpiry(
  report: Report,
  deployment: Deployment,
  release: Pick<Release, 'version'>,
): Promise<void> {
  if (!takesExpiry(release)) await report.check(SUBJECT, () => requireReleaseForExpiry(deployment, release));
  else if (deployment.login.coolingOff?.expirySeconds === undefined)
    report.add(
      'warning',
      SUBJECT,
      'they never expire, so any login can finish an abandoned deletion at once, even years later',
      `Add "coolingOff: { expirySeconds: ${RECOMMENDED_EXPIRY_SECONDS} }" to "login" in the deployment file, and run "holdfast deploy generate".`,
    );
}
