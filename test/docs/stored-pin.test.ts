/**
 * Runs the commands of "Let nodes restart by themselves" of docs/operate/nodes.md for a running fleet of the
 * production guide. The first host has a software TPM.
 * @needs build
 * @needs appliance
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Host } from './host.ts';
import { codeBlocks, commandsUnder } from './pages.ts';
import {
  APPLY,
  commandsOf,
  inline,
  NODES,
  PATIENT,
  ProductionFleet,
  runInOrder,
} from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';

const PAGE = 'docs/operate/nodes.md';
const [GENERATE = ''] = commandsUnder(PAGE, 'Switch it on');
const [NOTICE = '', STORED = ''] = codeBlocks(PAGE, 'text').map((text) => text.trim());
const TPM_DEVICE = 'swtpm:path=/srv/tpm';
const obstacle = await whyNoSandbox();

function installTpmTools(host: Host) {
  for (const file of globSync(['/usr/lib/*-linux-gnu/{libtss2-,libcurl-gnutls}*', '/usr/bin/tpm2']))
    cpSync(file, join(host.root, file), { verbatimSymlinks: true });
  host.setEnvironment({ SYSTEMD_TPM2_DEVICE: TPM_DEVICE });
  // On a real host, the kernel's resource manager frees what a program has left in the TPM.
  const flush = 'for kind in -l -t; do tpm2 flushcontext -T "$SYSTEMD_TPM2_DEVICE" $kind; done';
  writeFileSync(
    join(host.root, 'usr/local/bin/systemd-creds'),
    // A login over ssh lacks the host's environment.
    `#!/bin/sh\nexport SYSTEMD_TPM2_DEVICE=${TPM_DEVICE}\n${flush}\nexec /usr/bin/systemd-creds "$@"\n`,
    { mode: 0o755 },
  );
}

describe('hosts that store their PIN', { timeout: 900_000 }, () => {
  let fleet: ProductionFleet;
  let tpm: ChildProcess | undefined;

  /** Takes the place of the TPM that the first host had. */
  async function fitTpm(name: string) {
    if (tpm?.kill()) await once(tpm, 'exit');
    const [state, socket] = [join(fleet.operator.home, name), join(fleet.host(0).root, 'srv/tpm')];
    mkdirSync(state, { recursive: true });
    tpm = spawn(
      'swtpm',
      [
        ...['socket', '--tpm2', '--tpmstate', `dir=${state}`, '--flags', 'not-need-init,startup-clear'],
        ...['--server', `type=unixio,path=${socket}`, '--ctrl', `type=unixio,path=${socket}.ctrl`],
      ],
      { stdio: 'ignore' },
    );
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    installTpmTools(fleet.host(0));
    await fitTpm('own-tpm');
    await Promise.all(fleet.hosts.map((host) => host.boot()));
  });
  afterAll(async () => {
    tpm?.kill();
    await fleet?.close();
  });

  test('by default no host stores its PIN', async () => {
    await fleet.describe();
    await fleet.type(commandsOf('3.')[0]!);
    await fleet.installAll();
    await fleet.makeFirstBackup();
    expect(await fleet.host(0).type('ls /var/lib /var/lib/holdfast/core /run')).not.toContain('-pin');
  });

  test('custodians are told that the host stores the PIN before they type their cards, and a host without a TPM is left unchanged', async () => {
    fleet.edit((file) => Object.assign(file, parse(codeBlocks(PAGE, 'yaml')[0]!)));
    await fleet.type(GENERATE);
    expect(readFileSync(fleet.vault('sheets/eve.txt'), 'utf8')).toContain(
      'The host of node-1 stores the PIN',
    );
    const screen = await fleet.install(0);
    expect(screen.slice(0, screen.indexOf('Row 1>'))).toContain(NOTICE);
    expect(screen).toContain(STORED);

    const before = await fleet.host(1).invocations();
    await expect(fleet.install(1)).rejects.toThrow('choose "storePin: disk"');
    expect(await fleet.host(1).invocations()).toBe(before);
  });

  test('a failure to store the PIN is reported each time, and no cards are needed once it is repaired', async () => {
    fleet.edit(({ sites }) => {
      for (const site of sites.slice(1)) site.storePin = 'disk';
    });
    await fleet.type(GENERATE);
    expect(await fleet.install(2)).toContain('No TPM protects it');
    await fleet.host(1).type('touch /var/lib/holdfast-pin');
    for (const _ of [1, 2]) await expect(fleet.install(1)).rejects.toThrow('could not store it');
    await fleet.until(1, 'pin-not-stored');
    await fleet.host(1).type('rm /var/lib/holdfast-pin');
    await expect.poll(() => fleet.install(1, []), PATIENT).toContain('has its PIN already');
  });

  test('all hosts lose power at once, and come back with the same count of guesses', async () => {
    await fleet.allVote();
    await fleet.useNewDevice();
    await fleet.expectWrongGuessLeaves(9);
    await Promise.all(fleet.hosts.map((host) => host.powerOff()));
    await Promise.all(fleet.hosts.map((host) => host.boot()));
    await fleet.allVote();
    await fleet.expectWrongGuessLeaves(8);
    await fleet.expectBackupOpens();
  });

  test('apply restarts every core, and needs no custodians', async () => {
    fleet.edit(({ login }) => Object.assign(login, { minWaitSeconds: 3600 }));
    expect((await fleet.type(GENERATE)).match(/: restart its core\n/g)).toHaveLength(3);
    const starts = () =>
      Promise.all(fleet.hosts.map(async (host) => (await host.show('holdfast-core'))['InvocationID']));
    const before = await starts();
    expect(await fleet.apply(`${APPLY} ${NODES.join(' ')}`)).not.toContain('custodians');
    for (const [site, after] of (await starts()).entries()) {
      expect((await fetch(`${fleet.metricsUrl(site)}/ready`)).status).toBe(200);
      expect(after).not.toBe(before[site]);
    }
  });

  test("the server's user can read neither the stored PIN nor its key", async () => {
    const asServer = 'setpriv --reuid holdfast-server --regid holdfast-socket --clear-groups';
    for (const path of [
      '/run/holdfast-pin',
      '/var/lib/holdfast-pin/pin.cred',
      '/var/lib/holdfast/core/stored-pin.key',
    ])
      await fleet.host(1).type(`test -e ${path} && ${asServer} test ! -r ${path} -a ! -w ${path}`);
  });

  test('the stored PIN does not open with another TPM, and the node starts when its own TPM is back', async () => {
    await fitTpm('other-tpm');
    await fleet.host(0).reboot();
    await fleet.until(0, 'waits-for-custodians');
    await fitTpm('own-tpm');
    await fleet.allVote();
  });

  test('an outdated stored PIN is tried once, and the new cards replace it', async () => {
    const host = fleet.host(0);
    await host.type('systemctl stop holdfast-server holdfast-core');
    await fleet.type(`${inline('holdfast deploy custody')} ${fleet.softHsmOption(0)}`);
    await host.reboot();
    await expect.poll(() => host.show('holdfast-core'), PATIENT).toMatchObject({ ExecMainStatus: '7' });
    await host.reboot();
    await fleet.until(0, 'waits-for-custodians');
    expect(await fleet.install(0)).toContain(STORED);
    await host.reboot();
    await fleet.allVote();
  });

  test('switching storePin off deletes the PIN, and warns that copies stay valid', async () => {
    fleet.edit((file) => delete file.storePin);
    expect(await fleet.type(GENERATE)).toMatch(/node-1 had "storePin: tpm".*copies of its disk stay valid/);
    expect(await fleet.install(0)).toContain('copies of this disk stay valid');
    for (const path of ['holdfast-pin', 'holdfast/core/stored-pin.key'])
      expect(existsSync(join(fleet.host(0).root, 'var/lib', path))).toBe(false);
    await fleet.host(0).reboot();
    await fleet.until(0, 'waits-for-custodians');
  });
});
