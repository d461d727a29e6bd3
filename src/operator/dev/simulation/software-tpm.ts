/** A TPM 2.0 in software (swtpm), with an endorsement certificate from a simulated vendor. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runTool, type Tpm2 } from '#appliance/tpm';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';

const VENDOR_FILES = ['swtpm-localca-rootca-cert.pem', 'issuer.pem'];
const SOCKETS = ['socket', 'socket.ctrl'];
/** Matches the `tpm2` commands that leave no transient object in the TPM. */
const LOADS_NOTHING = /^(nv|pcr|policy|flush|getcap)/;

/**
 * Returns the certificates of a simulated TPM vendor.
 * @param vendor as for `manufactureTpm`
 * @returns PEM
 */
export const vendorCertificatesIn = (vendor: string): string =>
  VENDOR_FILES.map((name) => readText(join(vendor, name))).join('');

/**
 * Makes a TPM with an endorsement certificate, unless the folder has one.
 * @param vendor the folder of the authority that signs it, which is made at its first use
 */
export async function manufactureTpm(folder: string, vendor: string): Promise<void> {
  if (existsSync(folder)) return;
  const made = `${folder}.new`;
  for (const directory of [made, vendor]) mkdirSync(directory, { recursive: true });
  const files = {
    'setup.conf': `create_certs_tool = swtpm_localca\ncreate_certs_tool_config = ${vendor}/ca.conf\ncreate_certs_tool_options = /dev/null\n`,
    'ca.conf': `statedir = ${vendor}\nsigningkey = ${vendor}/key.pem\nissuercert = ${vendor}/issuer.pem\ncertserial = ${vendor}/serial\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(vendor, name), text);
  const options = ['--tpm2', '--create-ek-cert', '--overwrite', '--pcr-banks', 'sha256'];
  await runTool('swtpm_setup', [...options, '--tpmstate', made, '--config', join(vendor, 'setup.conf')]);
  renameSync(made, folder);
}

/** The TPM in the folder `tpm` of a host. */
export class SoftwareTpm {
  /** The folder with the TPM's sockets, and the files of its tools. Each boot empties it. */
  readonly runFolder: string;
  #swtpm: ChildProcess | undefined;

  constructor(hostFolder: string) {
    this.runFolder = join(hostFolder, 'run');
  }

  /**
   * Runs `tpm2`. No kernel resource manager frees this TPM's few object slots, so it flushes them after each
   * command that loads an object.
   */
  readonly tpm2: Tpm2 = async (args, input) => {
    const env = { PATH: process.env['PATH'], TPM2TOOLS_TCTI: 'swtpm:path=socket' };
    const options = { cwd: this.runFolder, env };
    try {
      return await runTool('tpm2', args, { ...options, input });
    } finally {
      if (!LOADS_NOTHING.test(args[0] ?? '')) await runTool('tpm2', ['flushcontext', '-t'], options);
    }
  };

  /**
   * Starts swtpm.
   * @param more further arguments of swtpm
   * @throws `system`
   */
  async powerOn(more: readonly string[] = []): Promise<void> {
    const cwd = this.runFolder;
    rmSync(cwd, { recursive: true, force: true });
    mkdirSync(cwd, { recursive: true });
    const sockets = ['--server', 'type=unixio,path=socket', '--ctrl', 'type=unixio,path=socket.ctrl'];
    const flags = ['--flags', 'not-need-init,startup-clear', '--tpmstate', 'dir=../tpm', ...more];
    const swtpm = spawn('swtpm', ['socket', '--tpm2', ...sockets, ...flags], { cwd, stdio: 'ignore' });
    this.#swtpm = swtpm;
    await once(swtpm, 'spawn');
    while (!SOCKETS.every((name) => existsSync(join(cwd, name)))) {
      if ((swtpm.exitCode ?? swtpm.signalCode) !== null) fail('system', 'swtpm ended at its start', { cwd });
      await pause(10);
    }
  }

  async powerOff(): Promise<void> {
    if (this.#swtpm?.kill('SIGKILL')) await once(this.#swtpm, 'exit');
    this.#swtpm = undefined;
  }
}
