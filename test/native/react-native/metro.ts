/**
 * Bundles a program of this folder with Metro and React Native's Babel preset, against the built package.
 * @needs packages
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { transform } from '@swc/core';
import { buildPackage } from '../../../scripts/packages/build.ts';
import { planOf } from '../../../scripts/packages/packages.ts';
import { newFolder } from '../../client/history/samples.ts';

const ROOT = join(import.meta.dirname, '../../..');
const TOOLS = join(ROOT, 'node_modules/.package-tools/node_modules');

function installDependencies(modules: string, name: string): void {
  const { dependencies = {} } = JSON.parse(readFileSync(join(modules, name, 'package.json'), 'utf8'));
  for (const dependency of Object.keys(dependencies)) {
    cpSync(join(ROOT, 'node_modules', dependency), join(modules, dependency), { recursive: true });
    installDependencies(modules, dependency);
  }
}

export async function bundleWithMetro(program: string): Promise<string> {
  const app = newFolder();
  const modules = join(app, 'node_modules');
  mkdirSync(modules);
  cpSync(buildPackage(planOf('@holdfast/client'), newFolder()), join(modules, '@holdfast/client'), {
    recursive: true,
  });
  installDependencies(modules, '@holdfast/client');
  for (const folder of ['native/react-native', 'client/react-native'])
    cpSync(join(ROOT, 'test', folder), join(app, folder), { recursive: true });
  for (const name of [program, 'app.ts']) {
    const file = join(app, 'native/react-native', name);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(
        /[./]+src\/client(?:\/platforms)?(.*?)(?:\/index)?\.ts/g,
        '@holdfast/client$1',
      ),
    );
  }
  // The resolver's settings are those of @react-native/metro-config.
  const config = {
    watchFolders: [TOOLS],
    cacheStores: [],
    fileMapCacheDirectory: app,
    maxWorkers: 1,
    resolver: {
      nodeModulesPaths: [TOOLS],
      resolverMainFields: ['react-native', 'browser', 'main'],
      unstable_conditionNames: ['react-native'],
      useWatchman: false,
    },
    transformer: { babelTransformerPath: join(TOOLS, '@react-native/metro-babel-transformer') },
  };
  writeFileSync(join(app, 'package.json'), '{}');
  writeFileSync(join(app, 'metro.config.js'), `module.exports = ${JSON.stringify(config)};`);
  const build = [
    'build',
    `native/react-native/${program}`,
    '--platform',
    'android',
    '--out',
    'bundle.js',
    '--no-minify',
  ];
  await promisify(execFile)(process.execPath, [join(TOOLS, '.bin/metro'), ...build], { cwd: app });
  // The preset leaves these to the Hermes of today.
  const include = [
    'transform-classes',
    'transform-block-scoping',
    'transform-async-to-generator',
    'transform-class-properties',
    'transform-private-methods',
    'transform-unicode-property-regex',
  ];
  const options = {
    env: { targets: { chrome: '120' }, include },
    swcrc: false,
    isModule: false,
    minify: true,
  };
  return (await transform(readFileSync(join(app, 'bundle.js'), 'utf8'), options)).code;
}
