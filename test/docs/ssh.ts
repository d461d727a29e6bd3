/** One person's key and configuration for ssh, and the real sshd of the hosts that let this key in. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from './host.ts';
import type { PodmanHost } from './podman.ts';

export class SshUser {
  readonly folder: string;
  readonly #entries = new Map<string, string>();

  constructor(folder: string) {
    this.folder = folder;
    mkdirSync(join(folder, 'bin'), { recursive: true });
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, 'key')]);
    // OpenSSH takes its home from /etc/passwd, so it would not find a configuration below $HOME.
    writeFileSync(join(folder, 'bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${folder}/config "$@"\n`, {
      mode: 0o755,
    });
    this.#save();
  }

  /** The command that makes a shell use this person's ssh. */
  get command(): string {
    return `export PATH=${this.folder}/bin:$PATH`;
  }

  /** @param user root, or a new user who may use sudo without a password */
  async allow(name: string, host: Host, user = 'root'): Promise<void> {
    const port = await host.startSshd();
    const home = user === 'root' ? '/root' : `/home/${user}`;
    if (user !== 'root')
      await host.type(
        `useradd -m -p '*' ${user} && echo '${user} ALL=NOPASSWD: ALL' >/etc/sudoers.d/${user}`,
      );
    mkdirSync(join(host.root, home, '.ssh'), { recursive: true });
    appendFileSync(join(host.root, home, '.ssh/authorized_keys'), readFileSync(join(this.folder, 'key.pub')));
    this.#entries.set(name, `Host ${name}\n  Port ${port}\n  User ${user}\n`);
    this.#save();
  }

  /** Lets this key in at a host with containers, as a user with the id of root. */
  async allowAtEngine(name: string, host: PodmanHost): Promise<void> {
    const user = await host.startSshd(join(this.folder, 'key.pub'));
    this.#entries.set(name, `Host ${name}\n  Port 22\n  User ${user}\n`);
    this.#save();
  }

  /** Any other name fails at once, and nothing leaves this machine. */
  #save(): void {
    const forAll = [
      'Host *',
      'HostName 127.0.0.1',
      'Port 1',
      `IdentityFile ${this.folder}/key`,
      'IdentitiesOnly yes',
      `UserKnownHostsFile ${this.folder}/known_hosts`,
      'StrictHostKeyChecking accept-new',
      'LogLevel ERROR',
    ];
    writeFileSync(
      join(this.folder, 'config'),
      `${[...this.#entries.values()].join('')}${forAll.join('\n  ')}\n`,
    );
  }
}
