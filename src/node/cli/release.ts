/** `holdfast release`: checks a release against its signatures. */
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { readText } from '#platform/system';
import { fail, nonBlankLines } from '#protocol/base';
import { checkEntries, readArchive } from '../release/archive.ts';
import { type Checked, checkManifest, checkRelease } from '../release/check.ts';
import { CORE_FILE, measureCore } from '../release/core-files.ts';
import { isReleaseKey, parseReleaseKey, type ReleaseKey } from '../release/note.ts';

const noteFileOf = (file: string): string => `${file}.note`;

export function releaseCommands(): Command {
  const group = new Command('release').description('Check a release of Holdfast');
  group
    .command('verify')
    .description('check every file of a release against its signatures, and print its measurement')
    .argument('<file>', 'the archive, or the folder where it is installed')
    .requiredOption(
      '--key <vkey>',
      'public key of a release signer, or a file with one key per line; may be repeated',
      collect,
    )
    .option(
      '--note <file>',
      'the signature (default: beside the archive, FILE.note; in a folder, manifest.note)',
    )
    .option('--json', 'print JSON')
    .action(async (file: string, { key, note, json }: { key: string[]; note?: string; json?: true }) => {
      const { manifest, measurement, coreFiles } = await verify(file, key.flatMap(keysOf), note);
      const { version, platform, commit, runtime, addon, files } = manifest;
      const coreMeasurement = coreFiles && measureCore(coreFiles, files);
      if (json)
        return printJson({
          measurement,
          coreMeasurement,
          version,
          platform,
          commit,
          runtime,
          addon,
          files: files.length,
        });
      print(`good: release ${version} ${platform}, ${files.length} files, as signed`);
      print(`measurement  ${measurement}`);
      if (coreMeasurement !== undefined) print(`core         ${coreMeasurement}`);
      print(`commit       ${commit}`);
      print(`runtime      Node ${runtime.version}`);
      print(`addon        headers ${addon.headers}, ${addon.compiler}`);
    });
  return group.addHelpText(
    'after',
    `
Examples:
  holdfast release verify holdfast-0.10.0-linux-x64.tar --key /etc/holdfast/release-keys
  holdfast release verify /opt/holdfast/current --key example.org/holdfast-code+1b7e4b70+AXd...`,
  );
}

const collect = (value: string, before: string[] = []): string[] => [...before, value];

function keysOf(key: string): ReleaseKey[] {
  if (isReleaseKey(key)) return [parseReleaseKey(key)];
  if (!existsSync(key))
    return fail('malformed', '--key: neither a public key of a note nor a file', { got: key.slice(0, 160) });
  return nonBlankLines(readText(key, { key: '--key' })).map((line) => parseReleaseKey(line.trim()));
}

interface Verified extends Checked {
  readonly coreFiles: Buffer | undefined;
}

async function verify(
  file: string,
  keys: readonly ReleaseKey[],
  note: string | undefined,
): Promise<Verified> {
  if (!existsSync(file)) return fail('missing', 'there is no such file', { file });
  if (statSync(file).isDirectory()) {
    const checked = checkRelease(file, keys);
    const list = join(file, CORE_FILE);
    return { ...checked, coreFiles: existsSync(list) ? readFileSync(list) : undefined };
  }
  const noteFile = note ?? noteFileOf(file);
  if (!existsSync(noteFile))
    return fail('release-refused', `${noteFile} is missing: this release is not signed`);
  const { manifest, files, coreFiles } = await readArchive(createReadStream(file));
  const checked = checkManifest(manifest, readFileSync(noteFile), keys);
  checkEntries(files, checked.manifest);
  return { ...checked, coreFiles };
}
