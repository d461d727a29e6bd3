/** Warns of a site whose URL in the deployment file differs from the one that clients use. */
import type { EntryFleet } from '#protocol/fleet';
import type { Deployment } from '../deployment/deployment.ts';
import type { Report } from '../report.ts';

export function checkAddresses(report: Report, { sites, level }: Deployment, { nodes }: EntryFleet): void {
  const last = level === 'logged' ? 'publish' : 'give users the new profile';
  for (const { name, url } of sites) {
    const listed = nodes.find((node) => node.name === name);
    if (listed === undefined || listed.url === url) continue;
    report.add(
      'warning',
      `address of ${name}`,
      `the file has ${url}, and clients ask ${listed.url}`,
      `Run "holdfast deploy generate", install its folder, and ${last}.`,
    );
  }
}
