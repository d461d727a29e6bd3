/** What the files for Docker Compose and for Kubernetes have in common (docs/operate/nodes.md). */
import { dirname } from 'node:path';
import { stringify } from 'yaml';
import type { Site } from '../deployment.ts';
import type { Files } from '../layout.ts';
import type { Release } from '../release/release.ts';

export interface ContainerNode {
  readonly site: Site;
  /** The start of the fleet's id, for names. */
  readonly fleet: string;
  /** The names and addresses that its certificate must have. */
  readonly hosts: readonly string[];
  readonly release: Pick<Release, 'version'>;
  /** Of the HSM's module. */
  readonly environment: Readonly<Record<string, string>>;
  /** The files for /etc/holdfast. */
  readonly etc: Files;
}

/**
 * Containers of these releases stay as their own `deploy` described them. Any difference would restart the core,
 * and call the custodians, when an operator only renews a certificate.
 */
export const hasOldImage = ({ release }: ContainerNode): boolean => /^0\.[1-5]\./.test(release.version);

/** Version 1.1 quotes what older parsers would read as numbers or booleans. */
export function yamlText(comment: string, ...documents: readonly object[]): string {
  const texts = documents.map((value) => stringify(value, { version: '1.1', aliasDuplicateObjects: false }));
  return `# ${comment}\n${texts.join('---\n')}`;
}

/** The host's folders of these names would hide the image's own libraries and programs. */
const SYSTEM_FOLDER = /^\/((usr(\/local)?\/)?lib(64)?(\/\w+-linux-gnu)?|usr(\/local)?|opt)?$/;

/** A module may need the libraries beside it, so it comes with its folder where that hides nothing. */
export const mountOf = (module: string): string =>
  SYSTEM_FOLDER.test(dirname(module)) ? module : dirname(module);

/** The host's files of the HSM's client. The core has them at the same paths. */
export function clientMounts({ token: { token }, readable, writable }: Site) {
  const paths = new Set([...('module' in token ? [mountOf(token.module)] : []), ...readable, ...writable]);
  return [...paths].map((path) => ({ path, readOnly: !writable.includes(path) }));
}

export const isGroupNumber = (group: string): boolean => /^\d+$/.test(group);
