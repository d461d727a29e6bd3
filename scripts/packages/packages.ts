/** The npm packages: what each exports, contains and needs. */

export interface PackagePlan {
  readonly name: string;
  readonly description: string;
  /** `exports`: the import path, and its source file. */
  readonly entries: Readonly<Record<string, string>>;
  /** The source file of the program, and the command that checks the version of Node and starts it. */
  readonly program?: { readonly main: string; readonly bin: Readonly<Record<string, string>> };
  /** Programs that only a script starts. */
  readonly others?: readonly string[];
  /** Files of the repository that are copied unchanged. */
  readonly files: readonly string[];
  /** Whether the package has the pages for browsers, in `share`. */
  readonly hasPages?: true;
  /** Whether the package has the SDK as one script, for native apps. */
  readonly hasEmbedded?: true;
  readonly engines: string;
  /** The compiler lowers newer syntax to this version of ECMAScript. */
  readonly target: 'es2022' | 'esnext';
  /**
   * How to name dependencies. A library accepts compatible versions, so that the application can choose. A
   * program uses exactly the tested ones.
   */
  readonly versions: 'compatible' | 'exact';
  /**
   * For bundlers: whether files have side effects, so that they must be kept even if nothing is imported from
   * them.
   */
  readonly sideEffects: boolean;
  readonly readme: string;
}

/** Files that take the place of an entry under a condition of `exports`. They export the same names. */
export const CONDITIONAL: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'src/client/index.ts': {
    // First, because Metro may assert `browser` too.
    'react-native': 'src/client/index.ts',
    node: 'src/client/platforms/node/main.ts',
    browser: 'src/client/platforms/browser/main.ts',
  },
  'src/client/history.ts': { node: 'src/client/platforms/node/history/main.ts' },
};

export const packages: readonly PackagePlan[] = [
  {
    name: '@holdfast/client',
    description:
      'Deposits the key of an end-to-end encrypted backup in a Holdfast fleet, and gets it back with a passcode',
    entries: {
      '.': 'src/client/index.ts',
      './node': 'src/client/platforms/node/index.ts',
      './browser': 'src/client/platforms/browser/index.ts',
      './history': 'src/client/history.ts',
      './history/node': 'src/client/platforms/node/history/index.ts',
      './history/server': 'src/client/platforms/backend/history/index.ts',
      './notices': 'src/client/platforms/backend/notices/index.ts',
      './react-native': 'src/client/platforms/react-native/index.ts',
      './testing': 'src/client/platforms/testing/index.ts',
    },
    files: [],
    hasEmbedded: true,
    engines: '>=22.13',
    target: 'es2022',
    versions: 'compatible',
    sideEffects: false,
    readme: `The client SDK of Holdfast: the passcode never leaves the device, and no server learns the key.

    import { connect } from '@holdfast/client';              browsers, Node and React Native
    import { filePendingStore } from '@holdfast/client/node';       what Node adds: files, a fast Argon2id, certification authorities
    import { openBrowserStores } from '@holdfast/client/browser';   what browsers add: stores in IndexedDB
    import { openHistory } from '@holdfast/client/history';         incremental backups of your app's data
    import { connect } from '@holdfast/client/react-native';        both, with native cryptography and files
    import { verifyNotices } from '@holdfast/client/notices';       for your backend: the nodes' webhook
    import { MemoryFleet } from '@holdfast/client/testing';         a fleet in memory, for your tests

docs/integrate/sdk.md in the repository tells how to use it, task by task.`,
  },
  {
    name: '@holdfast/verify',
    description:
      'Verifies the published evidence of a Holdfast fleet: bundles, the audit log, what nodes say of themselves',
    entries: { '.': 'src/transparency/index.ts' },
    files: [],
    engines: '>=22',
    target: 'es2022',
    versions: 'compatible',
    sideEffects: false,
    readme: `Trust and audit of Holdfast as a library, for browsers and Node: what \`holdfast verify\` is made of.

    import { auditBundle, auditLog, verifyP256 } from '@holdfast/verify';

docs/spec/transparency.md in the repository tells what each check proves, and what it does not.`,
  },
  {
    name: 'holdfast',
    description:
      'The holdfast command: back up and restore, run a node, a witness or a fleet, perform ceremonies, verify',
    entries: {
      './client': 'src/client/index.ts',
      './client/node': 'src/client/platforms/node/index.ts',
      './client/browser': 'src/client/platforms/browser/index.ts',
    },
    program: { main: 'src/cli/main.ts', bin: { holdfast: 'bin/holdfast.cjs' } },
    others: ['src/appliance/main.ts'],
    files: [
      'softhsm',
      'deploy',
      // Messages cite its pages, and these link to the others.
      'docs',
      'scripts/build-provider',
      'src/platform/tls/provider.c',
      'src/platform/tls/ssl.cc',
      'src/platform/openssl/proven.c',
      'src/hsm/pkcs11/attributes.c',
      ...['tokens', 'elements', 'page', 'status'].map((name) => `src/platform/web-ui/${name}.css`),
    ],
    hasPages: true,
    engines: '>=26.15.0',
    target: 'esnext',
    versions: 'exact',
    sideEffects: true,
    readme: `The command of Holdfast: \`holdfast --help\`. The manual of this version is in \`docs\`.

Backup and restore need no compiler. Nodes, witnesses and ceremonies need compiled addons: \`holdfast dev up\` compiles them, and so
does \`scripts/build-provider\` in the folder of this package.

\`holdfast/client\`, \`holdfast/client/node\` and \`holdfast/client/browser\` are the client SDK, as in \`@holdfast/client\`.

A node in production runs a signed release by its launcher instead (docs/operate/releases.md): npm signs nothing of ours.`,
  },
];

/** @throws if there is no package of this name */
export function planOf(name: string): PackagePlan {
  const plan = packages.find((one) => one.name === name);
  if (plan === undefined) throw new Error(`there is no package ${name}`);
  return plan;
}
