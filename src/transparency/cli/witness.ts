/** `holdfast witness`: runs a witness, with or without its own log. */
import { Command } from 'commander';
import { foreground, useFilesBeside } from '#hsm/config';
import { print, printJson, stderrLogger } from '#platform/output';
import { toBase64url } from '#protocol/base';
import { readConfig } from '../witness/config.ts';
import { startWitness } from '../witness/main.ts';
import { setUpWitness } from '../witness/setup.ts';
import { approvalCommands } from './witness/approve.ts';
import { partnerCommands } from './witness/partner.ts';
import { serviceCommand } from './witness/service.ts';

export function witnessCommands(): Command {
  const group = new Command('witness').description(
    'Keep a transparency log of fleet entries, and cosign logs',
  );
  for (const command of [...partnerCommands(), serviceCommand(), ...approvalCommands()])
    group.addCommand(command);
  group
    .command('setup')
    .description(
      'make the record of cosignatures, and the keys in an initialised token; run it before the first start',
    )
    .requiredOption('--config <file>', 'its configuration (docs/reference/witness-configuration.md)')
    .option('--json', 'print JSON')
    .action(async ({ config, json }: { config: string; json?: true }) => {
      useFilesBeside(config);
      const { witness, log, mlDsa, tls } = await setUpWitness(readConfig(config), {
        logger: stderrLogger(),
        stop: new AbortController().signal,
      });
      const tlsKey = toBase64url(tls);
      if (json)
        return printJson({
          witness: witness.text,
          ...(log && { log: log.text }),
          ...(mlDsa && { mlDsa: mlDsa.text }),
          tlsKey,
        });
      if (log !== undefined) print(`log      ${log.text}`);
      print(`witness  ${witness.text}`);
      if (mlDsa !== undefined) print(`ml-dsa   ${mlDsa.text}`);
      print(`tls key  ${tlsKey}`);
    });
  group
    .command('start')
    .description('run it until SIGTERM or SIGINT; a second signal ends it at once')
    .option('--config <file>', 'its configuration (docs/reference/witness-configuration.md)', 'witness.json')
    .action(async ({ config }: { config: string }) => {
      useFilesBeside(config);
      const parsed = readConfig(config);
      await foreground(
        (stop) => startWitness(parsed, stop),
        parsed.shutdownMs,
        ({ name, public: listener, operator }) => {
          const operators = operator === undefined ? '' : `, operator ${operator.host}:${operator.port}`;
          return `witness ${name}: everyone ${listener.host}:${listener.port}${operators}`;
        },
      );
    });
  return group.addHelpText(
    'after',
    `
Setup never replaces a key. If you run it again, it prints the same keys.

Examples:
  holdfast witness init --url https://witness.example.org:8443 --log --softhsm
  holdfast witness join request.json
  holdfast witness service --acme ops@example.org
  holdfast witness approve proposals.json
  holdfast witness setup --config /etc/holdfast/witness.json
  holdfast witness start --config /etc/holdfast/witness.json
  curl https://witness.example.org/checkpoint`,
  );
}
