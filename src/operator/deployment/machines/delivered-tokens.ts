/**
 * Records which tokens have been delivered to their hosts. The deployment's copy of a token still has its initial
 * guess counters, so a host that got it a second time would go into quarantine.
 */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import { DELIVERED_FILES } from '../ceremonies/token-files.ts';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';

const FILE = `${CEREMONIES}/delivered-tokens.json`;

/** The folders of `hosts/NODE` that can have the files of its token. */
export const TOKEN_FOLDERS = ['softhsm', DELIVERED_FILES];

export const isTokenFile = (path: string): boolean => TOKEN_FOLDERS.includes(path.split('/')[0] ?? '');

export const deliveredTokens = ({ at }: Deployment): readonly string[] =>
  existsSync(at(FILE)) ? readConfiguration(at(FILE), v.array(v.string())).value : [];

function save({ at }: Deployment, tokens: readonly string[]): void {
  writeAtomically(at(FILE), jsonText([...new Set(tokens)]), { isPublic: true });
}

export function markDelivered(deployment: Deployment, token: string): void {
  save(deployment, [...deliveredTokens(deployment), token]);
}

/** Allows a token to be delivered again, for one that never reached its host. */
export function markUndelivered(deployment: Deployment, token: string): void {
  save(
    deployment,
    deliveredTokens(deployment).filter((other) => other !== token),
  );
}
