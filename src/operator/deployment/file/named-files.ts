/** Lists the files and folders that a deployment file refers to, except its release. */
import type { Deployment } from '../deployment.ts';
import { serviceIn } from './values.ts';

interface NamedFile {
  readonly key: string;
  /** An absolute path. */
  readonly path: string;
  readonly isPublic: boolean;
}

export function namedFiles({ at, parsed }: Deployment): NamedFile[] {
  const { tls, login, logged, appliance, modules, sites, webhook, alerts } = parsed;
  const named = (key: string, paths: string | readonly string[] | undefined, isPublic = true): NamedFile[] =>
    [paths ?? []].flat().map((path) => ({ key, path: at(path), isPublic }));
  return [
    ...named('tls.caFile', tls.caFile),
    ...named('tls.caKeyFile', tls.caKeyFile, false),
    ...named('login.caFile', login.caFile),
    ...named('webhook.caFile', serviceIn(webhook)?.caFile),
    ...named('alerts.caFile', serviceIn(alerts)?.caFile),
    ...named('logged.witness', logged?.witness),
    ...named(
      'logged.cosigners',
      logged?.cosigners?.filter((cosigner) => typeof cosigner === 'string'),
    ),
    ...named('logged.standby.offer', logged?.standby?.offer),
    ...named('appliance.vendors', appliance?.vendors),
    ...sites.flatMap(({ name, endorsement, spare }) => [
      ...named(`sites[${name}].endorsement`, endorsement),
      ...named(`sites[${name}].spare.endorsement`, spare?.endorsement),
    ]),
    ...Object.entries(modules).flatMap(([name, { tokenFiles }]) =>
      named(`modules.${name}.tokenFiles.folder`, tokenFiles?.folder, false),
    ),
  ];
}
