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
  /** For a library: the first page of its API reference, in scripts/reference. */
  readonly reference?: string;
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
  'src/client/platforms/backend/history/index.ts': { node: 'src/client/platforms/node/history/server.ts' },
};

export const packages: readonly PackagePlan[] = [
  {
    name: '@holdfast/client',
    description: 'End-to-end encrypted backups for apps, with a key that a passcode brings back',
    entries: {
      '.': 'src/client/index.ts',
      './node': 'src/client/platforms/node/index.ts',
      './browser': 'src/client/platforms/browser/index.ts',
      './history': 'src/client/history.ts',
      './history/browser': 'src/client/platforms/browser/history/index.ts',
      './history/node': 'src/client/platforms/node/history/index.ts',
      './history/server': 'src/client/platforms/backend/history/index.ts',
      './notices': 'src/client/platforms/backend/notices/index.ts',
      './react-native': 'src/client/platforms/react-native/index.ts',
      './signer': 'src/client/platforms/backend/signer/index.ts',
      './testing': 'src/client/platforms/testing/index.ts',
    },
    files: [],
    hasEmbedded: true,
    reference: 'client.md',
    engines: '>=22.13',
    target: 'es2022',
    versions: 'compatible',
    sideEffects: false,
    readme: `End-to-end encrypted backups for your app. A person who loses their device gets their data back with a
passcode. The passcode never leaves the device, and no server learns the key.

You need two objects. A \`BackupAccount\` keeps the person's key, and \`Backups\` backs up your app's folder and database.

\`\`\`ts
import { openBackupAccount } from '@holdfast/client';
import { openBackups } from '@holdfast/client/history/node';
import { login, notify, profile, remote, userId, verifyPerson } from './app.js';

const account = openBackupAccount({ profile, login, userId, verifyPerson });
const backups = openBackups({ account, remote, folder: 'data' });

export const recoveryCode = account.newRecoveryCode(); // to write down
export const turnOn = (passcode: string) =>
  account.turnOn({ passcode, recoveryCode });

export async function dailyBackup() {
  const { urgentAlerts } = await backups.backUp();
  urgentAlerts.forEach(notify); // such as a reset that a thief has requested
}

export async function restoreOnNewDevice(passcode: string) {
  const unlocked = await account.unlock({ passcode });
  return unlocked.kind === 'done' ? backups.restore() : unlocked;
}
\`\`\`

| Argument | Is |
|---|---|
| \`profile\` | the fleet of servers that your app trusts, from its operator |
| \`login\`, \`userId\` | a function that returns the signed-in person's token, and that person's id |
| \`verifyPerson\` | a function that asks for the screen lock, or for a fresh sign-in |
| \`remote\` | the storage, such as \`serverStorage({ url, headers })\` for your bucket |

| Import | Has |
|---|---|
| \`@holdfast/client\` | \`openBackupAccount\`, for browsers, Node and React Native |
| \`@holdfast/client/history/node\` | \`openBackups\`, \`sqliteDatabase\` and \`folderStorage\`, for Node and Electron |
| \`@holdfast/client/history/browser\` | \`openBackups\`, \`sqliteDatabase\` and \`exportedDatabase\`, for pages and workers |
| \`@holdfast/client/react-native\` | both objects, with native cryptography and files |
| \`@holdfast/client/history\` | \`serverStorage\`, and the types of \`Backups\` |
| \`@holdfast/client/history/server\`, \`@holdfast/client/signer\`, \`@holdfast/client/notices\` | your backend's part: the bucket's handler, the signer of logins, and the fleet's webhook |
| \`@holdfast/client/testing\` | \`MemoryFleet\`, a fleet in memory for your tests |

The [API reference](api/README.md) is in this package. The manual begins at docs/integrate/sdk.md in the repository.`,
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
      ...['tokens', 'elements', 'page', 'controls', 'status', 'large-text'].map(
        (name) => `src/platform/web-ui/${name}.css`,
      ),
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

A node in production runs a signed release by its launcher instead (docs/operate/upgrade.md): npm signs nothing of ours.`,
  },
];

/** @throws if there is no package of this name */
export function planOf(name: string): PackagePlan {
  const plan = packages.find((one) => one.name === name);
  if (plan === undefined) throw new Error(`there is no package ${name}`);
  return plan;
}
