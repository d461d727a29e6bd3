/** Provides the helpers that the generators for Docker Compose and Kubernetes share (docs/operate/nodes.md). */
import { dirname } from 'node:path';
import { stringify } from 'yaml';
import { fail } from '#protocol/base';
import type { Deployment, Site } from '../deployment.ts';
import type { Files } from '../layout.ts';

export interface ContainerNode {
  readonly site: Site;
  /** The start of the fleet's id, which is used in resource names. */
  readonly fleet: string;
  /** The host names and IP addresses that the node's certificate must have. */
  readonly hosts: readonly string[];
  /** The environment variables of the HSM's module. */
  readonly environment: Readonly<Record<string, string>>;
  /** The files for /etc/holdfast. */
  readonly etc: Files;
}

/**
 * Formats YAML documents under a comment. YAML 1.1 quotes strings that older parsers would read as numbers or
 * booleans.
 */
export function yamlText(comment: string, ...documents: readonly object[]): string {
  const texts = documents.map((value) => stringify(value, { version: '1.1', aliasDuplicateObjects: false }));
  return `# ${comment}\n${texts.join('---\n')}`;
}

/**
 * Matches the host folders that must not be mounted, because they would hide the image's own libraries and
 * programs.
 */
const SYSTEM_FOLDER = /^\/((usr(\/local)?\/)?lib(64)?(\/\w+-linux-gnu)?|usr(\/local)?|opt)?$/;

/**
 * Returns the path to mount for a PKCS#11 module: its folder, because it may need the libraries beside it, or only
 * the file if that is a system folder.
 */
export const mountOf = (module: string): string =>
  SYSTEM_FOLDER.test(dirname(module)) ? module : dirname(module);

/** Lists the host's files of the HSM vendor's client. They are mounted into the core at the same paths. */
export function clientMounts({ token: { token }, readable, writable }: Site) {
  const paths = new Set([...('module' in token ? [mountOf(token.module)] : []), ...readable, ...writable]);
  return [...paths].map((path) => ({ path, readOnly: !writable.includes(path) }));
}

export const isGroupNumber = (group: string): boolean => /^\d+$/.test(group);

/**
 * Refuses an image that a registry could exchange. (Attack: push other code under the same tag. The launcher would
 * accept it, because its keys come from that image too.)
 * @throws `configuration`
 */
export function requirePinnedImage({ file, runtime, image = '' }: Deployment): void {
  const isPinned = /@sha256:[0-9a-f]{64}$/.test(image) || image.startsWith('localhost/');
  if (!isPinned && (runtime === 'compose' || runtime === 'kubernetes'))
    fail(
      'configuration',
      `${file}: image: whoever can push to the registry could replace ${image}. Name it by its digest, as NAME@sha256:DIGEST, or load it on each host as localhost/NAME`,
    );
}
