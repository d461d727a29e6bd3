/**
 * `holdfast tenant delete`: exposes the SDK's `announceDeletion` and `finishDeletion` to backends in any language.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Command, Option } from 'commander';
import type { AccountManager, LoginRequest } from '#client';
import { printJson } from '#platform/output';
import { fail } from '#protocol/base';

interface DeleteOptions {
  readonly profile: string;
  readonly request?: string;
  readonly handle?: string;
}

const SIGNER_TIMEOUT_MS = 60_000;

export function deleteCommand(): Command {
  return new Command('delete')
    .description('announce the deletion of an account, or carry it out after the waiting time; prints JSON')
    .argument(
      '<signer...>',
      "a command that prints the user's access token; it gets the nonce in the variable NONCE",
    )
    .requiredOption('--profile <file>', 'the profile of your app')
    .addOption(
      new Option(
        '--request <id>',
        'announce it, under a random id that you have saved and keep secret',
      ).conflicts('handle'),
    )
    .option('--handle <text>', 'carry it out: what the announcement has printed')
    .addHelpText(
      'after',
      `
"kind" is waiting, done, cancelled, changed or nothing. The exit code is 0 for each of them.

Examples:
  holdfast tenant delete --profile profile.json --request "$RANDOM_ID" -- python3 signer.py carol
  holdfast tenant delete --profile profile.json --handle HANDLE -- python3 signer.py carol`,
    )
    .action(async (signer: string[], { profile, request, handle }: DeleteOptions) => {
      if (request !== undefined)
        printJson(await (await accountOf(profile, signer)).announceDeletion(request));
      else if (handle !== undefined)
        printJson(await (await accountOf(profile, signer)).finishDeletion(handle));
      else fail('malformed', 'expected --request to announce a deletion, or --handle to carry it out');
    });
}

async function accountOf(profile: string, signer: readonly string[]): Promise<AccountManager> {
  const { connect } = await import('#client/node');
  // Use storage in memory, because a persistent one would keep the records of a deleted account.
  const { memoryTexts } = await import('#client');
  return (await connect({ profile, storage: memoryTexts(), login: (request) => run(signer, request) }))
    .account;
}

/**
 * Runs the program that signs a login. The nonce is passed in the environment, because as an argument it could
 * begin with a dash.
 */
async function run([program = '', ...args]: readonly string[], { nonce }: LoginRequest): Promise<string> {
  const options = { env: { ...process.env, NONCE: nonce }, timeout: SIGNER_TIMEOUT_MS };
  const { stdout } = await promisify(execFile)(program, args, options).catch((error: Error) =>
    fail('pass-refused', `the signer has failed: ${error.message.trim()}`, {}, error),
  );
  return stdout.trim();
}
