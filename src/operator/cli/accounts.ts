/** `holdfast accounts start`: the development account service. */
import { once } from 'node:events';
import { Command } from 'commander';
import { say } from '#platform/output';
import { vaultPageUrl } from '../ceremony/plans/development-parameters.ts';
import { readAccountsConfig } from '../dev/accounts/config.ts';
import { startAccounts } from '../dev/accounts/service.ts';
import { startVaultPage } from '../dev/vault-page/service.ts';

export function accountsCommands(): Command {
  const group = new Command('accounts').description(
    'The development account service: gives an access token to anyone who asks',
  );
  group
    .command('start')
    .description('run it until SIGTERM or SIGINT')
    .requiredOption('--config <file>')
    .option(
      '--host <address>',
      'listen on this address instead, for example in a container: anyone who reaches it may log in as anyone',
    )
    .addHelpText('after', '\nExample:\n  holdfast accounts start --config .holdfast/accounts/accounts.json')
    .action(async ({ config, host: elsewhere }: { config: string; host?: string }) => {
      const { vaultPage, ...accounts } = readAccountsConfig(config);
      const host = elsewhere ?? accounts.host;
      const service = await startAccounts({ ...accounts, host });
      const closePage =
        vaultPage && (await startVaultPage({ ...vaultPage, host, nodesHost: accounts.publicHost }));
      say(`accounts: for development only, anyone may log in as anyone: ${service.url}`);
      if (vaultPage) say(`vault page: ${vaultPageUrl(vaultPage.port)}`);
      await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
      await Promise.all([service.close(), closePage?.()]);
    });
  return group;
}
