/** `holdfast witness service`: writes the files that run a witness under systemd. It opens no token. */
import { rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { print, say } from '#platform/output';
import { readText, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import { readConfig } from '../../witness/config.ts';
import { type Acme, serviceFiles } from '../../witness/service.ts';
import { configOption } from './partner.ts';

interface Options {
  readonly config: string;
  readonly acme?: string;
  readonly acmeServer?: string;
}

export function serviceCommand(): Command {
  return new Command('service')
    .description('write the folder "service": a unit for systemd, its installer, and alerts')
    .option('--acme <email>', 'also get and renew the certificate for tls.csr by ACME, at port 80')
    .option('--acme-server <url>', "the authority's directory (default: Let's Encrypt's)")
    .addOption(configOption())
    .action(writeService);
}

function acmeOf({ acme: email, acmeServer: server }: Options, folder: string): Acme | undefined {
  if (email === undefined)
    return server === undefined ? undefined : fail('configuration', '--acme-server needs --acme');
  if (!/^[\w.+-]+@[\w.-]+$/.test(email)) fail('configuration', '--acme: expected an email address');
  if (server !== undefined && !/^https:\/\/[\w.:/[\]~-]+$/.test(server))
    fail('configuration', '--acme-server: expected an https URL');
  return {
    email,
    server,
    request: readText(join(folder, 'tls.csr'), { key: 'the request of "holdfast witness init"' }),
  };
}

function writeService(options: Options): void {
  const config = resolve(options.config);
  const folder = dirname(config);
  const certificate = readConfig(config).public.tlsCertificateFile;
  const command = resolve(process.env['HOLDFAST_COMMAND'] ?? '/usr/local/bin/holdfast');
  const acme = acmeOf(options, folder);
  for (const [name, text] of Object.entries(serviceFiles({ folder, config, certificate, command }, acme)))
    writeAtomically(join(folder, 'service', name), text, { isPublic: true });
  if (acme === undefined) rmSync(join(folder, 'service/acme.env'), { force: true });
  say('Run this as root, now and after each "holdfast witness join":');
  print(`sh ${join(folder, 'service/install.sh')}`);
}
