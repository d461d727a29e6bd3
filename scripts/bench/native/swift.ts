/** Builds the benchmark of the Swift package: the test app's project, with other steps. */
import { cpSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { buildProject, newProject, withSwift } from '../../../test/native/swift-build.ts';
import type { BuiltApp } from './main.ts';

/** The package's code and resources. An iPhone has the engine, the cryptography and Swift's libraries already. */
async function addedBytesIn(products: string): Promise<number> {
  const library = join(products, 'added.so');
  const objects = globSync(join(products, '{Holdfast,HoldfastArgon2}.build/*.o'));
  await withSwift(['swiftc', '-emit-library', '-Xlinker', '--strip-all', '-o', library, ...objects]);
  const files = [library, ...globSync(join(products, 'Holdfast_Holdfast.resources/*'))];
  return files.reduce((sum, file) => sum + deflateRawSync(readFileSync(file)).length, 0);
}

export async function swiftBench(): Promise<BuiltApp> {
  const project = newProject('bench');
  for (const name of ['Account.swift', 'ChatApp.swift', 'Commands.swift', 'Extras.swift', 'Steps.swift'])
    rmSync(join(project, 'Sources', name));
  cpSync(join(import.meta.dirname, 'swift'), join(project, 'Sources'), { recursive: true });
  // The benchmark reaches the engine and Argon2id, which are internal.
  const command = await buildProject(project, ['-Xswiftc', '-enable-testing']);
  return { command, addedBytes: () => addedBytesIn(join(project, '.build/release')) };
}
