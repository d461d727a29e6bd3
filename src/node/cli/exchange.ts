/** `holdfast exchange start`. */
import { once } from 'node:events';
import { Command } from 'commander';
import { say } from '#platform/output';
import { requireSafeNode } from '#platform/system';
import { readConfig } from '../exchange/config.ts';
import { startExchange } from '../exchange/main.ts';

export function exchangeCommands(): Command {
  const group = new Command('exchange').description(
    'Exchange OpenID logins for access tokens, if the provider cannot bind tokens to devices',
  );
  group
    .command('start')
    .description('run it until SIGTERM or SIGINT')
    .requiredOption('--config <file>', 'its configuration (docs/reference/exchange-configuration.md)')
    .addHelpText('after', '\nExample:\n  holdfast exchange start --config /etc/holdfast/exchange.json')
    .action(async ({ config }: { config: string }) => {
      requireSafeNode();
      const { address, close } = await startExchange(readConfig(config));
      say(`exchange: ${address.host}:${address.port}`);
      await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
      await close();
    });
  return group;
}
