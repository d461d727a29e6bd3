/** Builds the Kotlin app of the scenario, and has the further tests of the Kotlin library. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { codeBlocks } from '../docs/pages.ts';
import type { Command } from './backend.ts';
import { buildOnce } from './build-once.ts';
import { buildWithLibrary, gradle, JAVA, LIBRARY, NATIVE_ACCESS, SHORT_RUN, unzip } from './gradle.ts';

const APP = join(import.meta.dirname, 'kotlin');
const BUILT = join(APP, 'build');

/** Kotlin wants all imports at the top. */
function fileOf(name: string, blocks: readonly string[]): string {
  const lines = blocks.join('\n').split('\n');
  const isImport = (line: string) => line.startsWith('import ');
  return [
    `package ${name}`,
    ...new Set(lines.filter(isImport)),
    ...lines.filter((line) => !isImport(line)),
  ].join('\n');
}

/** It compiles the samples of the manual along with the app. */
export async function buildKotlinApp(): Promise<Command> {
  const samples = ['android', 'testing']
    .flatMap((page) => codeBlocks(`docs/integrate/${page}.md`, 'kotlin'))
    .filter((code) => !code.startsWith('// Not compiled'));
  await buildOnce(BUILT, () => {
    mkdirSync(join(BUILT, 'samples'), { recursive: true });
    writeFileSync(join(BUILT, 'samples/Samples.kt'), fileOf('samples', samples));
    return buildWithLibrary(APP, 'robolectricLibraries');
  });
  return [JAVA, ...SHORT_RUN, NATIVE_ACCESS, '-Xmx128m', '-cp', join(BUILT, 'jvm/*'), 'app.MainKt'];
}

/** Runs what `buildKotlinApp` has built on Robolectric, which has Android 17's own classes and SQLite. */
export function robolectricApp(temporaryFolder: string): Command {
  const properties = {
    'java.io.tmpdir': temporaryFolder,
    'robolectric.offline': true,
    'robolectric.dependency.dir': join(BUILT, 'robolectric'),
    'robolectric.sqliteMode': 'NATIVE',
    'robolectric.conscryptMode': 'OFF',
  };
  const options = Object.entries(properties).map(([name, value]) => `-D${name}=${value}`);
  // Robolectric sets the numbers of file descriptors through the JDK's internals.
  const access = [NATIVE_ACCESS, '--add-opens=java.base/jdk.internal.access=ALL-UNNAMED'];
  const classPath = `${BUILT}/jvm/*:${BUILT}/robolectric/*`;
  return [JAVA, ...SHORT_RUN, ...access, ...options, '-cp', classPath, 'onandroid.MainKt'];
}

function libraryOf(platform: 'android' | 'jvm', name: string): string {
  const found = readdirSync(join(BUILT, platform)).filter((file) => file.startsWith(name));
  expect(found).toHaveLength(1);
  return join(BUILT, platform, found[0]!);
}

/** Needs what `buildKotlinApp` has built. */
export function describeKotlinLibrary(): void {
  describe('the kotlin library', () => {
    it('passes ktlint, its unit tests and the check against the API of Android', () =>
      gradle(LIBRARY, 'check', '--continue'));

    it('compiles the samples of the manual', () => {
      expect(unzip(libraryOf('jvm', 'app'), 'samples/SamplesKt.class').includes('backUp')).toBe(true);
    });

    it.each(['quickjs', 'okhttp'])('gives Android and the JVM their own variants of %s', (name) => {
      expect(libraryOf('android', name)).toMatch(/\.aar$/);
      expect(libraryOf('jvm', name)).toMatch(/-jvm[^/]*\.jar$/);
    });

    it.each(['quickjs', 'okhttp'])('needs no later Android for %s than the manual says', (name) => {
      const text = unzip(libraryOf('android', name), 'AndroidManifest.xml', '*/aar-metadata.properties');
      expect(Number(/minSdkVersion="(\d+)/.exec(`${text}`)?.[1])).toBeLessThanOrEqual(26);
      expect(Number(/minCompileSdk=(\d+)/.exec(`${text}`)?.[1])).toBeLessThanOrEqual(37);
    });

    it.each(['arm64-v8a', 'x86_64'])('gives Android on %s an engine with 16 KB pages', (abi) => {
      const engine = unzip(libraryOf('android', 'quickjs'), `jni/${abi}/libquickjs.so`);
      const file = join(BUILT, `${abi}.so`);
      writeFileSync(file, engine);
      const segments = execFileSync('readelf', ['--segments', '--wide', file], { encoding: 'utf8' });
      const alignments = [...segments.matchAll(/^ *LOAD .* (\w+)$/gm)].map(([, bytes]) => Number(bytes));
      expect(new Set(alignments)).toEqual(new Set([16_384]));
      expect(engine.includes('fromBase64'), 'prelude.js needs Uint8Array.fromBase64').toBe(true);
    });
  });
}
