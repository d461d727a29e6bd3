/** `holdfast deploy`: holds the ceremonies of a deployment file, and generates all files from it. */

import { Command, Option } from 'commander';
import { print, say } from '#platform/output';
import { fail, systemClock } from '#protocol/base';
import { DEPLOYMENT } from '../ceremony/plans/deployment.ts';
import { ENROL_HOST } from '../ceremony/plans/enrol-host.ts';
import { HAND_OVER } from '../ceremony/plans/hand-over.ts';
import { namesIn } from '../ceremony/plans/kind.ts';
import { NEXT_SPARE } from '../ceremony/plans/next-spare.ts';
import { REPLACE_SPARE } from '../ceremony/plans/replace-spare.ts';
import { TLS_RENEWAL } from '../ceremony/plans/tls-renewal.ts';
import { firstParameters } from '../deployment/ceremonies/first-ceremony.ts';
import {
  custodyParameters,
  enrolParameters,
  handOverParameters,
  requireNoSpare,
  siteNamed,
  spareParameters,
} from '../deployment/ceremonies/later-ceremonies.ts';
import { tlsKeyParameters } from '../deployment/certificates/tls-key.ts';
import { copiesElsewhere } from '../deployment/custodians/old-copies.ts';
import { hasGate, spareCeremony } from '../deployment/custody/spares.ts';
import { DEPLOYMENT_FILE } from '../deployment/file/read.ts';
import { machineRecipient } from '../deployment/logged/operator-secrets.ts';
import { firstRootOf, publishingKeysParameters, rootCeremony } from '../deployment/logged/root-ceremony.ts';
import { replaceSpareParameters, requireWithdrawable } from '../deployment/spares/withdrawal.ts';
import { collectPairs, rehearseIn } from './ceremony/hold.ts';
import { applyCommand } from './deploy/apply.ts';
import { buildCommands } from './deploy/build.ts';
import { deleteCopyCommand } from './deploy/delete-copy.ts';
import { drillCommand } from './deploy/drill.ts';
import { generateFiles } from './deploy/generate.ts';
import { logCommand } from './deploy/log.ts';
import { readmitCommand } from './deploy/readmit.ts';
import { type ReplaceOptions, replaceToken } from './deploy/replace.ts';
import { defineRestore } from './deploy/restore.ts';
import { defineRetire } from './deploy/retire.ts';
import { signRelease } from './deploy/sign.ts';
import { snapshotCommand } from './deploy/snapshot.ts';
import { generateAll, type HoldOptions, hold, type LoadOptions, load } from './deploy/steps.ts';
import { successionCommands } from './deploy/succeed.ts';
import { upCommand } from './deploy/up.ts';
import { upgradeCommand } from './deploy/upgrade.ts';
import { permitDroppedRelease, without } from './operator/publish.ts';

interface Options extends LoadOptions, HoldOptions {
  readonly rehearse?: true;
}

export function deployCommands(): Command {
  const group = new Command('deploy').description(
    'Hold the ceremonies of a deployment file, and write the files for hosts, clients and custodians',
  );
  const command = (name: string, description: string): Command =>
    group
      .command(name)
      .description(description)
      .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
      .option('--export <folder>', 'also write there a folder for each admin, with only their own machines');
  const ceremony = (name: string, description: string): Command =>
    command(name, description)
      .option('--script', 'only print the script for the people in the room, as HTML')
      .option('--check', 'only run the checks that come before the first question')
      .addOption(
        new Option('--strict', 'as --check, but exit with code 9 if something could not be tried').implies({
          check: true,
        }),
      )
      .addOption(
        new Option(
          '--try-wrong-pin',
          'as --check, and try one wrong PIN on each token whose PIN is in a file',
        ).implies({ check: true }),
      )
      .option(
        '--key <name=file>',
        'the signing key of a person; may be repeated (default: ask)',
        collectPairs,
      );
  const onNodes = (name: string, description: string): Command =>
    ceremony(name, description)
      .option(
        '--softhsm <node=folder>',
        'for a node on SoftHSM: the folder with the softhsm2.conf that it runs with; may be repeated',
        collectPairs,
      )
      .option(
        '--token-files <node=folder>',
        "for a node on an nShield: where its host's /var/lib/holdfast is mounted; may be repeated",
        collectPairs,
      );

  ceremony('ceremony', "in one sitting, sign the release and make the nodes' keys and spares; or resume that")
    .option('--rehearse', 'only try it on SoftHSM, without people, in a temporary folder')
    .option('--root', 'for the level logged: also do what "holdfast deploy root" does')
    .action(async (options: Options & { root?: true }) => {
      const loaded = await load(options);
      if (options.root && loaded.ceremonies.nextNumber > 1) {
        say('This deployment has had its first ceremony.');
        return options.script || options.check || options.rehearse ? undefined : generateAll(loaded);
      }
      const root = options.root && (await firstRootOf(loaded, systemClock()));
      const parameters = firstParameters(loaded.deployment, loaded.release, systemClock(), root);
      if (options.rehearse) return rehearseIn(DEPLOYMENT, parameters);
      if (loaded.ceremonies.nextNumber > 1 && !options.script)
        fail(
          'not-allowed',
          'this deployment has its fleet: "holdfast deploy generate" writes its files again',
        );
      return hold(loaded, DEPLOYMENT, parameters, options);
    });
  command('generate', 'write the files again, and list what has changed and the steps that follow')
    .option('--dry-run', 'only list them, and write nothing')
    .option(
      '--hide-accounts',
      'allow another issuer, tenant or subject claim, with which nobody finds their key',
    )
    .option(
      '--metrics <url...>',
      'for a new host name: the metrics listener of a node that has lost its old one',
    )
    .option(
      '--resend-token <node...>',
      'let the token of this node leave again, because it has never run on its host',
    )
    .action(generateFiles);
  ceremony('sign', 'sign the new release that the file names')
    .option('--new-key', 'the release key is lost: make another in the blank token "signing", with new cards')
    .addOption(
      new Option(
        '--remote <attestation...>',
        'without a meeting: each observer has sent what "holdfast ceremony attest" wrote, and custodians log in',
      ).conflicts(['newKey', 'script']),
    )
    .addOption(
      new Option(
        '--publish',
        'for the level logged: also permit the release in the log, with the cards for "publishing"; needs the network',
      ).conflicts('newKey'),
    )
    .addOption(without())
    .addOption(permitDroppedRelease())
    .action(signRelease);
  ceremony('root', "for the level logged: make the operator's keys and sign the first root, or sign the next")
    .option('--renew', 'sign a next root although only its date changes')
    .option(
      '--new-keys',
      'the tokens for publishing are lost: only make new keys and cards, for the next root',
    )
    .action(async (options: Options & { renew?: true; newKeys?: true }) => {
      const loaded = await load(options);
      if (options.newKeys) {
        await hold(loaded, 'release-signing', await publishingKeysParameters(loaded), options);
        return say('Before all that, sign a root that names the new keys: holdfast deploy root');
      }
      const wanted = await rootCeremony(loaded, options.renew === true, systemClock());
      if (wanted !== undefined) return hold(loaded, wanted.kind, wanted.parameters, options);
      print('The newest root has the partners in the file. For a later date, pass --renew.');
      return generateAll(loaded);
    });
  ceremony('enrol <node>', "enrol an appliance's new host, or its host's new firmware").action(
    async (node: string, options: Options) => {
      const loaded = await load(options);
      return hold(loaded, ENROL_HOST, enrolParameters(loaded, node, loaded.release), options);
    },
  );
  ceremony(
    'handover <node>',
    "give a site's tokens to the TPMs of their appliances, for good (experimental)",
  ).action(async (node: string, options: Options) => {
    const loaded = await load(options);
    return hold(loaded, HAND_OVER, handOverParameters(loaded, node), options);
  });
  onNodes('spare <node>', 'make a spare for a node that has none, or whose spare is dead')
    .option('--replace <spare>', 'withdraw this spare for good, such as node-1-spare-1')
    .action(makeSpare);
  onNodes('replace <node>', "make a node's spare its token, and give it a new spare")
    .option('--dead', 'the old token does not work any more, or is in TPM custody')
    .option('--copies <file>', 'if it works: what "holdfast node export-copies" wrote')
    .option(
      '--metrics <url>',
      "a node's metrics listener, which knows whether the last replacement is finished (default: those in the file)",
    )
    .option('--again', 'replace the token although its last replacement may be unfinished')
    .addOption(
      new Option(
        '--no-spare',
        'with --dead: make no next spare now, so that no blank token is needed',
      ).conflicts('copies'),
    )
    .action((node: string, options: ReplaceOptions, self: Command) => {
      if ((options.dead === undefined) === (options.copies === undefined))
        self.error('error: expected either --dead or --copies');
      return replaceToken(node, options);
    });
  onNodes(
    'custody <role>',
    'give new PINs to the tokens of a role, and new cards to its custodians in the file',
  )
    .option('--site <node>', "only this site's tokens, so that the other nodes keep serving")
    .action(async (role: string, options: Options & { site?: string }) => {
      const loaded = await load(options);
      const machine = role === 'publishing' ? await machineRecipient(loaded.deployment) : undefined;
      const parameters = custodyParameters(loaded, role, { machine, site: options.site });
      await hold(loaded, 'change-custody', parameters, options);
      const elsewhere = copiesElsewhere(loaded.ceremonies, namesIn(parameters.tokens));
      if (elsewhere && !options.script && !options.check) print(`  * ${elsewhere}`);
    });
  onNodes(
    'tls-key <node>',
    "replace the TLS key in a stopped node's token, and request its certificate",
  ).action(async (node: string, options: Options) => {
    const loaded = await load(options);
    return hold(loaded, TLS_RENEWAL, tlsKeyParameters(loaded, node), options);
  });
  for (const subcommand of [
    applyCommand(),
    ...buildCommands(),
    logCommand(),
    upCommand(),
    upgradeCommand(),
    snapshotCommand(),
    drillCommand(),
    deleteCopyCommand(),
    readmitCommand(),
  ])
    group.addCommand(subcommand);
  defineRestore(
    ceremony(
      'restore <snapshot>',
      'after the loss of most tokens: let the spares take over, and restore a snapshot',
    ),
  );
  for (const added of successionCommands()) group.addCommand(added);
  defineRetire(onNodes('retire', "destroy this fleet's keys, after its users have moved to its successor"));
  return group.addHelpText(
    'after',
    `
Examples:
  holdfast deploy ceremony --script > script.html
  holdfast deploy ceremony
  holdfast deploy generate --dry-run
  holdfast deploy apply
  holdfast deploy snapshot monday.snapshot
  holdfast deploy drill
  holdfast deploy replace node-2 --dead
  holdfast deploy restore monday.snapshot --dead node-1 node-2 node-3`,
  );
}

/**
 * Makes or replaces a site's spare. `--replace` names the old spare, so that repeating the command never withdraws
 * the new one.
 */
async function makeSpare(name: string, options: Options & { replace?: string }): Promise<void> {
  const loaded = await load(options);
  const { ceremonies } = loaded;
  const { replace } = options;
  const node = siteNamed(loaded, name).name;
  if (replace !== undefined && ceremonies.withdrawnOf(node).includes(replace)) {
    print(`${replace} is withdrawn already.`);
    return options.script ? undefined : generateAll(loaded);
  }
  if (replace === undefined) requireNoSpare(ceremonies, node);
  else requireWithdrawable(ceremonies, node, replace);
  if (hasGate(ceremonies, ceremonies.tokensOf(node).active)) {
    const { kind, parameters } = await spareCeremony(loaded, node);
    return hold(loaded, kind, parameters, options);
  }
  const kind = ceremonies.tokensOf(node).replaced > 0 ? NEXT_SPARE : 'prepare-spare';
  if (replace === undefined) return hold(loaded, kind, spareParameters(loaded, node), options);
  return hold(loaded, REPLACE_SPARE, await replaceSpareParameters(loaded, node), options);
}
