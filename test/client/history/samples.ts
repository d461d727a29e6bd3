/** Runs the manual's samples and the examples on the sources of the SDK. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { codeBlocks } from '../../docs/pages.ts';
import { sdkEntry } from '../../sdk-entry.ts';

const PROJECT = join(import.meta.dirname, '../../..');

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function importSample(code: string) {
  const folder = newFolder();
  symlinkSync(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(
    join(folder, 'sample.ts'),
    code.replace(/@holdfast\/client([\w/-]*)/g, (_, entry) => sdkEntry(entry)),
  );
  return import(join(folder, 'sample.ts'));
}

/**
 * Imports the samples of several pages as one module, so that a later page can use what an earlier one
 * declares.
 */
export const importPage = (...names: string[]) =>
  importSample(names.flatMap((name) => codeBlocks(`docs/integrate/${name}.md`, 'ts')).join('\n'));

/** Imports the samples under one heading of the second level. */
export const importChapter = (name: string, heading: string) =>
  importSample(codeBlocks(`docs/integrate/${name}.md`, 'ts', heading).join('\n'));
