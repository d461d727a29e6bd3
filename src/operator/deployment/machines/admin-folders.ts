/**
 * Writes a folder for each admin, from which they install their own machines with `holdfast deploy apply`. It
 * contains no spare and no share of another node's PIN, and a node's token only in the first export.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { print, say } from '#platform/output';
import { sync, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import type { Deployment } from '../deployment.ts';
import { type Files, fileNameOf } from '../layout.ts';
import { filesIn, RELEASE_FILE } from './checksums.ts';
import { deliveredTokens, isTokenFile, markDelivered } from './delivered-tokens.ts';
import { INVENTORY_FILE, type Inventory, type Target } from './inventory.ts';

/**
 * Writes the folders into `destination`, replacing those of an earlier run.
 * @param common the text files that every admin gets
 * @throws as `requireReplaceable`, before anything is written
 */
export function exportAdminFolders(
  deployment: Deployment,
  inventory: Inventory,
  common: Files,
  destination: string,
): void {
  const byAdmin = Map.groupBy(inventory.machines, ({ admin }) => join(destination, fileNameOf(admin)));
  for (const [folder, machines] of byAdmin) requireReplaceable(deployment, machines, folder);

  for (const [folder, machines] of byAdmin) {
    const tokens = writeAdminFolder(deployment, { ...inventory, machines }, common, folder);
    for (const token of tokens) markDelivered(deployment, token);
    const names = machines.map(({ name }) => name).join(', ');
    const withTokens = tokens.length > 0 ? ` Only this export has the tokens ${tokens.join(', ')}.` : '';
    print(`${folder} is for ${machines[0]?.admin}: ${names}.${withTokens}`);
    if (2 * machines.filter(({ kind }) => kind === 'node').length > inventory.nodes.length)
      say(
        `warning: ${machines[0]?.admin} has root on a majority of the nodes, and so can guess passcodes without limit`,
      );
  }
}

/** @throws `path` if the folder is another person's, has other files, or has a token that would be lost */
function requireReplaceable(deployment: Deployment, machines: readonly Target[], folder: string): void {
  const admins = [...new Set(machines.map(({ admin }) => admin))];
  if (admins.length > 1)
    fail('path', `--export: ${admins.join(' and ')} would share ${folder}: spell one name differently`);
  if (!existsSync(folder)) return;
  if (readdirSync(folder).length > 0 && !existsSync(join(folder, INVENTORY_FILE)))
    fail('path', `--export: ${folder} exists, and is not an admin's folder`);
  const delivered = deliveredTokens(deployment);
  const withTokens = machines
    .filter(
      ({ token, folder: own }) =>
        token && delivered.includes(token.name) && filesIn(join(folder, own)).some(isTokenFile),
    )
    .map(({ name }) => name)
    .join(' ');
  if (withTokens !== '')
    fail(
      'path',
      `--export: ${folder} still has the token of ${withTokens}, which a new folder would lack. If it is on its host, delete that folder. Otherwise run "holdfast deploy generate" with --resend-token ${withTokens}`,
    );
}

/** Writes one admin's folder. @returns the names of the tokens whose files it contains */
function writeAdminFolder(
  deployment: Deployment,
  inventory: Inventory,
  common: Files,
  folder: string,
): string[] {
  const temporary = `${folder}.incomplete`;
  rmSync(temporary, { recursive: true, force: true });
  mkdirSync(temporary, { recursive: true, mode: 0o700 });
  const copy = (from: string, to: string): void => {
    cpSync(from, join(temporary, to), { dereference: true, preserveTimestamps: true });
    sync(join(temporary, to));
  };

  const delivered = deliveredTokens(deployment);
  const tokens = new Set<string>();
  const machines = inventory.machines.map((machine): Target => {
    const source = deployment.at(machine.folder);
    const { token, kind, name } = machine;
    const exported: Target = { ...machine, folder: kind === 'node' ? machine.folder : name };
    for (const path of filesIn(source)) {
      if (token && isTokenFile(path)) {
        if (delivered.includes(token.name)) continue;
        tokens.add(token.name);
      }
      // The machines share one copy of the release, because it is large.
      if (path === RELEASE_FILE) exported.release = RELEASE_FILE;
      if (path !== RELEASE_FILE) copy(join(source, path), join(exported.folder, path));
      else if (!existsSync(join(temporary, path))) copy(join(source, path), path);
    }
    return exported;
  });
  for (const [path, text] of Object.entries(common))
    writeAtomically(join(temporary, path), String(text), { isPublic: true });
  writeFileSync(join(temporary, INVENTORY_FILE), jsonText({ ...inventory, machines }), { flush: true });

  // Rename the old folder before removing it. A half-removed one might lack the inventory, and the next run would
  // refuse it.
  const old = `${folder}.replaced`;
  rmSync(old, { recursive: true, force: true });
  if (existsSync(folder)) renameSync(folder, old);
  renameSync(temporary, folder);
  sync(join(folder, '..'));
  rmSync(old, { recursive: true, force: true });
  return [...tokens];
}
