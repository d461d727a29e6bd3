/**
 * Runs an appliance in QEMU, with OVMF and a software TPM. The guest reaches only the ports of this machine that
 * its file names.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runTool } from '#node/appliance';
import { say } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';

/** The guest's address for this machine. */
export const OUTSIDE = '10.0.2.100';
const OVMF = '/usr/share/OVMF';
const TPM_SOCKET = 'tpm.socket';
const vmFile = v.strictObject({
  /** Pairs of a port of this machine and the guest's port that it leads to. */
  inward: v.array(v.array(v.int())),
  outward: v.array(v.int()),
});
export type VmFile = v.Output<typeof vmFile>;

/** @throws `configuration` */
export function requireQemu(): void {
  if (
    ![`${OVMF}/OVMF_CODE_4M.fd`, '/usr/bin/swtpm_setup', '/usr/bin/socat'].every((file) => existsSync(file))
  )
    fail('configuration', 'an appliance needs QEMU, OVMF, swtpm and more: run scripts/setup.sh --appliance');
}

/**
 * Makes a TPM with an endorsement certificate, unless the folder has one.
 * @param maker the folder of the authority that signs it, which is made at its first use
 */
export async function manufactureTpm(folder: string, maker: string): Promise<void> {
  if (existsSync(folder)) return;
  const made = `${folder}.new`;
  for (const one of [made, maker]) mkdirSync(one, { recursive: true });
  const files = {
    'setup.conf': `create_certs_tool = swtpm_localca\ncreate_certs_tool_config = ${maker}/ca.conf\ncreate_certs_tool_options = /dev/null\n`,
    'ca.conf': `statedir = ${maker}\nsigningkey = ${maker}/key.pem\nissuercert = ${maker}/issuer.pem\ncertserial = ${maker}/serial\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(maker, name), text);
  const options = ['--tpm2', '--create-ek-cert', '--overwrite', '--pcr-banks', 'sha256'];
  await runTool('swtpm_setup', [...options, '--tpmstate', made, '--config', join(maker, 'setup.conf')]);
  renameSync(made, folder);
}

export const MAKER_FILES = ['swtpm-localca-rootca-cert.pem', 'issuer.pem'];

const MACHINE = ['-machine', 'q35', '-nodefaults', '-display', 'none', '-serial', 'stdio'];
const firmware = (variables: string): string[] => [
  ...['-drive', `if=pflash,format=raw,readonly=on,file=${OVMF}/OVMF_CODE_4M.fd`],
  ...['-drive', `if=pflash,format=raw,${variables}`],
];
const KVM = ['-accel', 'kvm', '-cpu', 'host'];
/** Emulated instructions for vectors and AES are slower than none. */
const EMULATION = ['-accel', 'tcg,tb-size=1024', '-cpu', 'qemu64'];

/** Some nested hypervisors offer /dev/kvm, but cannot run firmware. So see whether it gets as far as its console. */
async function hasKvm(): Promise<boolean> {
  const args = [...MACHINE, ...KVM, ...firmware(`snapshot=on,file=${OVMF}/OVMF_VARS_4M.fd`)];
  const qemu = spawn('qemu-system-x86_64', args);
  let errors = '';
  const works = await new Promise<boolean>((resolve) => {
    qemu.stdout.once('data', () => resolve(true));
    qemu.stderr.on('data', (text) => {
      errors += text;
      if (errors.includes('KVM internal error')) resolve(false);
    });
    qemu.once('exit', () => resolve(false));
    setTimeout(() => resolve(false), 20_000).unref();
  });
  qemu.kill('SIGKILL');
  return works;
}

/** Runs the machine whose disk.raw and tpm are beside `file`, until SIGTERM cuts its power. */
export async function runVm(file: string): Promise<void> {
  const { inward, outward } = readConfiguration(file, vmFile).value;
  const cwd = dirname(file);
  const variables = join(cwd, 'variables.fd');
  if (!existsSync(variables)) copyFileSync(`${OVMF}/OVMF_VARS_4M.fd`, variables);
  const isFast = await hasKvm();
  say(isFast ? 'runs with KVM' : 'KVM does not work here: software emulation takes minutes to start a node');
  const network = [
    'user,id=net,restrict=on,ipv6=off',
    ...inward.map(([outer, inner]) => `hostfwd=tcp:127.0.0.1:${outer}-:${inner}`),
    ...outward.map(
      (port) => `guestfwd=tcp:${OUTSIDE}:${port}-cmd:socat -lf/dev/null - TCP:127.0.0.1:${port}`,
    ),
  ];
  const machine = [
    ...[...MACHINE, ...(isFast ? KVM : EMULATION), '-m', '2048', ...firmware('file=variables.fd')],
    ...['-drive', 'if=virtio,format=raw,file=disk.raw', '-device', 'virtio-rng-pci'],
    ...['-netdev', network.join(','), '-device', 'virtio-net-pci,netdev=net,romfile='],
    ...['-chardev', `socket,id=tpm,path=${TPM_SOCKET}`, '-tpmdev', 'emulator,id=tpm,chardev=tpm'],
    ...['-device', 'tpm-crb,tpmdev=tpm', '-no-reboot'],
  ];
  const power = new AbortController();
  process.once('SIGTERM', () => power.abort());
  // A restart gets a new QEMU, because OVMF can hang after a reset under emulation.
  while (!power.signal.aborted) await bootOnce(cwd, machine, power.signal);
}

/** @throws `system` unless the guest restarts, or the power is cut */
async function bootOnce(cwd: string, machine: readonly string[], power: AbortSignal): Promise<void> {
  const run = (program: string, args: readonly string[]) => {
    const child = spawn(program, args, { cwd, stdio: ['ignore', 'inherit', 'inherit'] });
    return { child, ended: once(child, 'exit') };
  };
  rmSync(join(cwd, TPM_SOCKET), { force: true });
  const control = `type=unixio,path=${TPM_SOCKET}`;
  const tpm = run('swtpm', ['socket', '--tpm2', '--tpmstate', 'dir=tpm', '--ctrl', control]);
  while (!existsSync(join(cwd, TPM_SOCKET)) && tpm.child.exitCode === null) await pause(50);
  const qemu = run('qemu-system-x86_64', machine);
  const cut = () => qemu.child.kill();
  if (power.aborted) cut();
  power.addEventListener('abort', cut);
  const [code] = await qemu.ended;
  power.removeEventListener('abort', cut);
  tpm.child.kill();
  await tpm.ended;
  if (code !== 0 && !power.aborted) fail('system', 'QEMU has ended with an error');
}
