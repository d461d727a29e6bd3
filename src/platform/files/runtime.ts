/**
 * Refuses a Node.js with known flaws. Nodes, witnesses and exchanges call it before they ask for a PIN or
 * listen.
 */
import { fail } from '#protocol/base';

/**
 * The security releases of 9 December 2026, which fixed how TLS authenticates peers. Node 25 was no longer
 * maintained on that date.
 */
const SAFE_NODE = ['24.24.0', '26.15.0'] as const;

/** @throws `configuration` */
export function requireSafeNode(version = process.versions.node): void {
  const oldest = SAFE_NODE.find((safe) => Number.parseInt(safe, 10) >= Number.parseInt(version, 10));
  if (oldest !== undefined && version.localeCompare(oldest, 'en', { numeric: true }) < 0)
    fail(
      'configuration',
      `Node.js ${version} lacks security fixes: use ${oldest}, or a later release that is maintained`,
    );
}
