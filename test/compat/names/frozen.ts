/**
 * The frozen list of each release. VERSION.changes has the lines that it adds to the list of the release before
 * (+), and those that it lacks (-). A "-" frees no name: today's code must meet every release's whole list.
 * digests.txt has the SHA-256 of each whole list, so a change to one file cannot go unnoticed in the later ones.
 */
import { hash } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASES } from '../releases.ts';
import type { Names, Section } from './list.ts';

const DIGESTS_FILE = join(import.meta.dirname, 'digests.txt');

export const changesFile = (version: string): string => join(import.meta.dirname, `${version}.changes`);

const linesOf = (file: string): string[] => readFileSync(file, 'utf8').split('\n').slice(0, -1);
const textOf = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

function listBefore(version: string): Set<string> {
  const previous = RELEASES[RELEASES.findIndex((release) => release.version === version) - 1];
  return previous === undefined ? new Set() : frozenList(previous.version);
}

/** Each line has a name, after the name of its section. */
export function frozenList(version: string): Set<string> {
  const list = listBefore(version);
  for (const change of linesOf(changesFile(version))) {
    if (change.startsWith('+')) list.add(change.slice(1));
    else list.delete(change.slice(1));
  }
  return list;
}

export function frozenNames(version: string, section: Section): string[] {
  const lines = [...frozenList(version)].filter((line) => line.startsWith(`${section} `));
  return lines.sort().map((line) => line.slice(section.length + 1));
}

export const digestOf = (list: ReadonlySet<string>): string => hash('sha256', textOf([...list].sort()));

export const pinnedDigest = (version: string): string | undefined =>
  linesOf(DIGESTS_FILE)
    .find((line) => line.endsWith(` ${version}`))
    ?.split(' ')[0];

/** @throws if the release has a list already */
export function freeze(version: string, names: Names): void {
  const list = new Set(
    Object.entries(names).flatMap(([section, all]) => all.map((name) => `${section} ${name}`)),
  );
  const before = listBefore(version);
  const changed = [...list, ...before].filter((line) => list.has(line) !== before.has(line)).sort();
  const changes = changed.map((line) => `${list.has(line) ? '+' : '-'}${line}`);
  writeFileSync(changesFile(version), textOf(changes), { flag: 'wx' });
  appendFileSync(DIGESTS_FILE, `${digestOf(list)}  ${version}\n`);
}
