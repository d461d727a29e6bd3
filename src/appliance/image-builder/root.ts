/** Turns unpacked Debian packages into the root of an appliance, and makes its initrd. */
import {
  chmodSync,
  cpSync,
  globSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { IMAGE_FILE, type Image, TOKEN_CONFIG, TOKEN_FOLDER, USERS } from '../image/image.ts';
import { runTool } from '../run-tool.ts';
import type { Contents } from './contents.ts';

/** The busybox applets that deploy/appliance and the agent use. */
const APPLETS =
  `basename cat chmod cmp env false find head ip ln mkdir modprobe mount readlink reboot setpriv sh sleep
  sort sync sysctl udhcpc umount xargs`.split(/\s+/);
const UNUSED = [
  'boot',
  'usr/share',
  'var',
  'lib/systemd',
  'usr/lib/systemd',
  'lib/udev',
  'etc/!(mke2fs.conf)',
];
const EARLY_FILES = [
  'bin/busybox',
  'sbin/dmsetup',
  'lib64/*',
  '{,usr/}lib/x86_64-linux-gnu/{ld-linux-x86-64,lib{c,m,resolv,devmapper,selinux,udev,pcre2-8}}.so.*',
];

/**
 * Completes the root file system. The release must be in opt/holdfast: its own scripts are used, so that the image
 * does not depend on the builder's checkout.
 */
export function finishRoot(root: string, image: Image, contents: Contents): void {
  const programs = globSync('{,usr/}{,s}bin/*', { cwd: root }).filter(
    (program) => !contents.programs.includes(basename(program)),
  );
  for (const path of [...programs, ...globSync(UNUSED, { cwd: root })])
    rmSync(join(root, path), { recursive: true, force: true });
  for (const folder of ['dev', 'proc', 'sys', 'run', 'tmp', 'var/lib'])
    mkdirSync(join(root, folder), { recursive: true });
  for (const applet of APPLETS) symlinkSync('busybox', join(root, 'bin', applet));
  symlinkSync('/run/resolv.conf', join(root, 'etc/resolv.conf'));
  cpSync(script(root, 'init'), join(root, 'init'));
  cpSync(script(root, 'dhcp'), join(root, 'etc/dhcp.sh'));
  const users = {
    root: [0, 0],
    core: [USERS.core, USERS.group],
    server: [USERS.server, USERS.group],
    nobody: [65534, 65534],
  };
  const files = {
    [IMAGE_FILE]: JSON.stringify(image),
    'etc/passwd': Object.entries(users)
      .map(([name, ids]) => `${name}:*:${ids.join(':')}::/:/bin/false\n`)
      .join(''),
    'etc/hosts': '127.0.0.1 localhost\n',
    'etc/softhsm2.conf': 'directories.tokendir = /var/lib/holdfast/tokens\n',
    [TOKEN_CONFIG]: `directories.tokendir = ${TOKEN_FOLDER}/tokens\n`,
  };
  for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text);
}

/** Call it before `makeInitrd`, which indexes the modules. */
export function removeUnusedModules(root: string, { unusedModules }: Contents): void {
  for (const pattern of unusedModules)
    for (const path of globSync(`lib/modules/*/kernel/${pattern}`, { cwd: root }))
      rmSync(join(root, path), { recursive: true });
}

/** @returns the initrd as a cpio archive. It finds and verifies the root file system. */
export async function makeInitrd(
  root: string,
  folder: string,
  kernelVersion: string,
  { earlyModules }: Contents,
): Promise<Buffer> {
  for (const name of ['dev', 'proc', 'sys', 'root', 'modules'])
    mkdirSync(join(folder, name), { recursive: true });
  for (const path of globSync(EARLY_FILES, { cwd: root })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    cpSync(join(root, path), join(folder, path), { verbatimSymlinks: true });
  }
  cpSync(script(root, 'initrd'), join(folder, 'init'));
  await runTool('depmod', ['--basedir', root, kernelVersion]);
  const present = globSync('lib/modules/**/*.ko', { cwd: root }).map((path) => basename(path, '.ko'));
  const wanted = earlyModules.filter((name) => present.includes(name));
  const options = [
    '--config',
    '/dev/null',
    '--dirname',
    root,
    '--set-version',
    kernelVersion,
    '--show-depends',
    '--all',
  ];
  const needed = new Set(
    String(await runTool('modprobe', [...options, ...wanted])).match(/(?<=^insmod ).+\.ko/gm),
  );
  for (const [i, file] of [...needed].entries())
    cpSync(file, join(folder, 'modules', `${100 + i}-${basename(file)}`));
  const input = normalise(folder).join('\n');
  return runTool('cpio', ['--create', '--format=newc', '--reproducible', '--owner=0:0', '--quiet'], {
    cwd: folder,
    input,
  });
}

/**
 * Resets file times and modes, which depend on the builder's clock and umask. Clears setuid bits. @returns all
 * paths
 */
export function normalise(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const paths = [
    '.',
    ...entries.map(({ parentPath, name }) => join(parentPath, name).slice(folder.length + 1)).sort(),
  ];
  for (const path of paths.map((path) => join(folder, path))) {
    const found = lstatSync(path);
    if (!found.isSymbolicLink()) chmodSync(path, found.mode & 0o100 ? 0o755 : 0o644);
    lutimesSync(path, 0, 0);
  }
  return paths;
}

const script = (root: string, name: string): string => join(root, `opt/holdfast/deploy/appliance/${name}.sh`);
