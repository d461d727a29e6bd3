/** Builds the Kotlin app of the benchmark. R8 shrinks it, so each run also tries the library's keep rules. */
import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import {
  buildWithLibrary,
  JAVA,
  JAVA_HOME,
  NATIVE_ACCESS,
  SHORT_RUN,
  unzip,
} from '../../../test/native/gradle.ts';
import type { BuiltApp } from './main.ts';

const PROJECT = join(import.meta.dirname, 'kotlin');
const BUILT = join(PROJECT, 'build');

/** The heap limit of a cheap phone. Like Android's, this heap is collected early, and shrinks to what is in use. */
const PHONE_HEAP = ['-Xmx128m', '-Xms32m', '-Xmn16m', '-XX:+UseSerialGC', '-XX:-ShrinkHeapInSteps'];

const built = (pattern: string): string[] =>
  globSync(pattern, { cwd: BUILT }).map((path) => join(BUILT, path));

/** R8 finds the rules of the libraries in their JARs. */
function r8(...args: string[]): void {
  const program = [...SHORT_RUN, '-cp', join(BUILT, 'r8/*'), 'com.android.tools.r8.R8'];
  const options = ['--release', '--lib', JAVA_HOME, '--pg-conf', join(PROJECT, 'app.pro')];
  execFileSync(JAVA, [...program, ...options, ...args], { stdio: 'pipe' });
}

/** Into a folder, because a JAR would fail the check of the signature that comes with Bouncy Castle. */
function shrinkForJvm(): string {
  const folder = join(BUILT, 'shrunk');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  r8('--classfile', '--output', folder, ...built('jvm/*.jar'));
  return folder;
}

/** All DEX code, resources, assets and arm64 code. It counts Kotlin, coroutines and OkHttp, which most apps have. */
function androidBytes(): number {
  const archives = built('android/*.aar');
  for (const archive of archives) writeFileSync(`${archive}.jar`, unzip(archive, 'classes.jar'));
  const dex = join(BUILT, 'dex.zip');
  r8('--min-api', '26', '--output', dex, ...built('android/*.jar'), ...built('libs/*.jar'));
  const others = [
    ...built('android/quickjs*.aar').map((archive) => unzip(archive, 'jni/arm64-v8a/*')),
    ...built('android/okhttp*.aar').map((archive) => unzip(archive, 'assets/*')),
  ];
  return statSync(dex).size + deflateRawSync(Buffer.concat(others)).length;
}

export async function kotlinBench(): Promise<BuiltApp> {
  await buildWithLibrary(PROJECT, 'r8');
  return {
    command: [JAVA, ...PHONE_HEAP, NATIVE_ACCESS, '-cp', shrinkForJvm(), 'bench.MainKt'],
    addedBytes: async () => androidBytes(),
  };
}
