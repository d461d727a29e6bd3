/**
 * Reads the environment and groups that systemd gives the core for its HSM's module. `doctor` needs the same to
 * find the token.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readText } from '#platform/system';

/** The drop-in that deployment/hosts/host-folder.ts generates. */
const UNIT = '/etc/systemd/system/holdfast-core.service.d/module.conf';

export function readModuleUnit(): { environment: Record<string, string>; groups: string[] } {
  const text = existsSync(UNIT) ? readText(UNIT) : '';
  const variables = [...text.matchAll(/^Environment="(\w+)=((?:[^"\\\n]|\\.)*)"$/gm)].map(
    ([, name, value = '']) => [name, value.replace(/\\(["\\])/g, '$1').replaceAll('%%', '%')],
  );
  const groups = [...text.matchAll(/^SupplementaryGroups=([\w-]+)$/gm)].map(([, group = '']) => group);
  return { environment: Object.fromEntries(variables), groups };
}

/** The group of both services. Only it may read a node.json that has the URL of a webhook. */
const SERVICES_GROUP = 'holdfast-socket';

/** Builds the option of setpriv that gives a service's user its own groups, that of both services, and `groups`. */
export function groupsOption(user: string, groups: readonly string[]): string {
  const own = spawnSync('id', ['-G', user], { encoding: 'utf8' }).stdout.trim().split(' ');
  return `--groups=${[...own, SERVICES_GROUP, ...groups].join(',')}`;
}
