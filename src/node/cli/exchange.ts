/** `holdfast exchange`. */
import { once } from 'node:events';
import { Command } from 'commander';
import { print, say } from '#platform/output';
import { requireSafeNode } from '#platform/system';
import { fail, propertiesOf } from '#protocol/base';
import * as v from '#protocol/schema';
import { readConfig } from '../exchange/config.ts';
import { signAsExchange, startExchange } from '../exchange/main.ts';

export function exchangeCommands(): Command {
  const group = new Command('exchange').description(
    'Sign access tokens for the logins of an OpenID provider',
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
  group
    .command('sign')
    .description('print an access token for any user, as the signer of `holdfast tenant delete`')
    .argument('<user>', "the account's subject")
    .requiredOption('--config <file>', 'the configuration of an exchange that has been started once')
    .option('--claims <json>', "`aal`, `acr` and `amr`, for the nodes' requiredClaims", '{}')
    .addHelpText(
      'after',
      '\nExample:\n  holdfast tenant delete --profile profile.json --request "$RANDOM_ID" -- holdfast exchange sign --config exchange.json carol',
    )
    .action(async (user: string, { config, claims }: { config: string; claims: string }) => {
      const nonce =
        process.env['NONCE'] ??
        fail('malformed', 'expected the thumbprint of the client key in the variable NONCE');
      const login = propertiesOf(v.parseJson(claims, '--claims'));
      print(await signAsExchange(readConfig(config), user, nonce, login));
    });
  return group;
}
