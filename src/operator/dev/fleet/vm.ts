/**
 * Runs an appliance in QEMU, with OVMF and a software TPM. The guest can reach only those ports of this machine
 * that its VM file lists.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { say } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';

/** The guest's address for this machine. */
export const OUTSIDE = '10.0.2.100';
const OVMF = '/usr/share/OVMF';
const TPM_SOCKET = 'tpm.socket';
const vmFile = v.strictObject({
  /** Port forwardings, each as a port of this machine and a port of the guest. */
  inward: v.array(v.array(v.int())),
  outward: v.array(v.int()),
  /** Arguments of QEMU in place of `DEVICES`. They attach the drive `disk` and the network `net`. */
  devices: v.optional(v.array(v.string())),
});
export type VmFile = v.Output<typeof vmFile>;

/**
 * Checks that the tools for running a virtual machine are installed.
 * @throws `configuration`
 */
export function requireQemu(): void {
  if (
    ![`${OVMF}/OVMF_CODE_4M.fd`, '/usr/bin/swtpm_setup', '/usr/bin/socat'].every((file) => existsSync(file))
  )
    fail('configuration', 'an appliance needs QEMU, OVMF, swtpm and more: run scripts/setup.sh --appliance');
}

const MACHINE = ['-machine', 'q35', '-nodefaults', '-display', 'none'];
const SERIAL = ['-serial', 'stdio'];
const DEVICES = [
  ...[...SERIAL, '-device', 'virtio-blk-pci,drive=disk'],
  ...['-device', 'virtio-net-pci,netdev=net,romfile='],
];
const QMP = ['-chardev', 'socket,id=qmp,fd=3', '-mon', 'chardev=qmp,mode=control'];
const firmware = (variables: string): string[] => [
  ...['-drive', `if=pflash,format=raw,readonly=on,file=${OVMF}/OVMF_CODE_4M.fd`],
  ...['-drive', `if=pflash,format=raw,${variables}`],
];
const KVM = ['-accel', 'kvm', '-cpu', 'host'];
/**
 * QEMU's arguments without KVM. The CPU model is a basic one, because emulated vector and AES instructions
 * are slower than code without them.
 */
const EMULATION = ['-accel', 'tcg,tb-size=1024', '-cpu', 'qemu64'];

/**
 * Tests KVM by booting firmware until it writes to its console. Some nested hypervisors offer /dev/kvm, but cannot
 * run firmware.
 */
async function hasKvm(): Promise<boolean> {
  const args = [...MACHINE, ...SERIAL, ...KVM, ...firmware(`snapshot=on,file=${OVMF}/OVMF_VARS_4M.fd`)];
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

/** Runs the machine whose disk.raw and tpm are beside `file`, until it powers off, or SIGTERM cuts its power. */
export async function runVm(file: string): Promise<void> {
  const { inward, outward, devices = DEVICES } = readConfiguration(file, vmFile).value;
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
    ...['-drive', 'if=none,id=disk,format=raw,file=disk.raw', '-device', 'virtio-rng-pci'],
    ...['-netdev', network.join(','), ...devices, ...QMP],
    ...['-chardev', `socket,id=tpm,path=${TPM_SOCKET}`, '-tpmdev', 'emulator,id=tpm,chardev=tpm'],
    ...['-device', 'tpm-crb,tpmdev=tpm', '-no-reboot'],
  ];
  const power = new AbortController();
  process.once('SIGTERM', () => power.abort());
  // Start a new QEMU for each restart, because OVMF can hang after a reset under emulation.
  for (let isOn = true; isOn && !power.signal.aborted;) isOn = await bootOnce(cwd, machine, power.signal);
}

/**
 * Boots the virtual machine, and waits until it ends.
 * @returns false if the guest has powered off
 * @throws `system` if QEMU fails
 */
async function bootOnce(cwd: string, machine: readonly string[], power: AbortSignal): Promise<boolean> {
  const run = (program: string, args: readonly string[]) => {
    const child = spawn(program, args, { cwd, stdio: ['ignore', 'inherit', 'inherit', 'pipe'] });
    return { child, ended: once(child, 'exit') };
  };
  rmSync(join(cwd, TPM_SOCKET), { force: true });
  const control = `type=unixio,path=${TPM_SOCKET}`;
  const tpm = run('swtpm', ['socket', '--tpm2', '--tpmstate', 'dir=tpm', '--ctrl', control]);
  while (!existsSync(join(cwd, TPM_SOCKET)) && tpm.child.exitCode === null) await pause(50);
  const qemu = run('qemu-system-x86_64', machine);
  const qmp = qemu.child.stdio[3] as Duplex;
  qmp.write('{"execute":"qmp_capabilities"}\n');
  const events = readAll(qmp).catch(() => '');
  const cut = () => qemu.child.kill();
  if (power.aborted) cut();
  power.addEventListener('abort', cut);
  const [code] = await qemu.ended;
  power.removeEventListener('abort', cut);
  tpm.child.kill();
  await tpm.ended;
  if (code !== 0 && !power.aborted) fail('system', 'QEMU has ended with an error');
  return !(await events).includes('"guest-shutdown"');
}
