/** The commands of `holdfast appliance` for a deployment in TPM custody. */
import { Command, Option } from 'commander';
import { EXIT, print, say } from '#platform/output';
import { vendorsOf } from '../deployment/appliances/host-files.ts';
import { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import { drillHost, requireUpgraded } from '../deployment/custody/drill.ts';
import { advanceFirmware, type FirmwareOptions, type FirmwareStep } from '../deployment/custody/firmware.ts';
import { advancePolicy, type PolicyStep } from '../deployment/custody/policy.ts';
import { readmitHosts } from '../deployment/custody/readmit.ts';
import { retireHost } from '../deployment/custody/retire.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../deployment/file/read.ts';
import { generate } from '../deployment/generate.ts';
import { APPROVE, EXTRA_STARTS_FILE, OPERATOR_CONFIG } from '../deployment/layout.ts';
import { readRelease } from '../deployment/release/release.ts';
import type { Signer } from '../signer.ts';
import { openKeyAtTerminal } from './ceremony/signing-key.ts';
import { type DrillOptions, endDrill, receiptOption } from './drill-result.ts';

interface Options {
  readonly key: string;
  readonly file: string;
}

const PUBLISH = `holdfast operator publish --config ${OPERATOR_CONFIG}`;
const DONE: Readonly<Record<PolicyStep, string>> = {
  adopted: `The hosts have sealed a policy with the cosigners of the root. Next: ${PUBLISH}`,
  'witness-replaced': `The hosts take the standby for their witness. Changes that were waiting need its approval, and wait again. Next: ${PUBLISH}`,
  proposed: `A new policy is proposed. ${APPROVE} Then: ${PUBLISH}\nAfter the waiting time, run this command again.`,
  changed: `The hosts have sealed the new policy. Next: ${PUBLISH}`,
  unchanged: 'The hosts have sealed the policy that the deployment file describes.',
};

const FIRMWARE_DONE: Readonly<Record<FirmwareStep, string>> = {
  proposed: `The firmware is proposed. Do not update the host yet. ${APPROVE} Then: ${PUBLISH}\nAfter the waiting time, run this command again, without --like.`,
  sealed: 'The token opens under both firmwares. Update the host now, and then run this command again.',
  updated: `The token opens only under the new firmware. Next: ${PUBLISH}`,
  cancelled: `The token opens only under the old firmware. Next: ${PUBLISH}`,
};

/** Runs `work`, and then regenerates the deployment's files, from which the next fleet entry is made. */
async function onDeployment<T>(
  { key, file }: Options,
  work: (deployment: Deployment, ceremonies: CeremonyHistory, signer: Signer) => Promise<T>,
): Promise<T> {
  const deployment = readDeployment(file);
  const ceremonies = new CeremonyHistory(deployment);
  const release = await readRelease(deployment);
  const result = await work(deployment, ceremonies, await openKeyAtTerminal(key));
  generate(deployment, ceremonies, release);
  return result;
}

export function custodyCommands(): Command[] {
  const command = (name: string, description: string): Command =>
    new Command(name)
      .description(description)
      .requiredOption('--key <file>', "the operator's signing key, for which the disks were made")
      .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE);
  const policy = command(
    'policy',
    "under TPM custody: bring the hosts' sealed policy to what the deployment file says",
  )
    .option('--without <tokens...>', 'leave out the hosts of these tokens, such as a dead spare')
    .action(async ({ without = [], ...options }: Options & { without?: string[] }) => {
      const step = await onDeployment(options, (deployment, ceremonies, signer) => {
        if (deployment.appliance)
          for (const problem of vendorsOf(deployment).unreadable) say(`warning: left out: ${problem}`);
        return advancePolicy(deployment, ceremonies, { signer, without });
      });
      print(DONE[step]);
    });
  const retire = command('retire', 'under TPM custody: have a replaced host destroy its keys, and prove it')
    .argument('<token>', 'the replaced token: node-1, or a later one such as node-1-spare-1')
    .option('--agent <url>', "where its host's agent is now (default: where it was)")
    .option('--stop', 'if its successor lacks shares: stop it for good all the same')
    .action(async (token: string, options: Options & { agent?: string; stop?: true }) => {
      await onDeployment(options, (deployment, ceremonies, signer) =>
        retireHost(deployment, ceremonies, token, { ...options, signer }),
      );
      print(`The host of ${token} has destroyed its keys. To make its proof public: ${PUBLISH}`);
    });
  const firmware = command(
    'firmware',
    "under TPM custody: take the next step of an update of a host's firmware",
  )
    .argument('<token>', 'the token on that host: node-1, or a later one such as node-1-spare-1')
    .option('--like <url>', 'to begin: the agent of a host without a token, which has the new firmware')
    .option('--without-spare', 'go on although the site has no spare')
    .addOption(new Option('--cancel', 'give the update up').conflicts('like'))
    .action(async (token: string, options: Options & Omit<FirmwareOptions, 'signer' | 'say'>) => {
      const step = await onDeployment(options, (deployment, ceremonies, signer) =>
        advanceFirmware(deployment, ceremonies, token, { ...options, signer, say }),
      );
      print(FIRMWARE_DONE[step]);
    });
  const readmit = command(
    'readmit',
    'under TPM custody: after too many power cuts, get one more start from the witness',
  ).action(async ({ key, file }: Options) => {
    const deployment = readDeployment(file);
    const { started, proposed, leftOut } = await readmitHosts(
      deployment,
      new CeremonyHistory(deployment),
      await openKeyAtTerminal(key),
    );
    if (started.length > 0) print(`These vote again within a few minutes: ${started.join(', ')}.`);
    for (const why of leftOut) say(`warning: left out: ${why}`);
    if (leftOut.length > 0) process.exitCode = EXIT.incomplete;
    if (proposed.length === 0) return;
    print(
      `These wait for the witness: ${proposed.join(', ')}. Send it ${EXTRA_STARTS_FILE} for "holdfast witness approve", and then run this command again.`,
    );
    process.exitCode = EXIT.waiting;
  });
  const drill = command(
    'drill',
    "under TPM custody: prove that a spare opens a snapshot, and its site's shares",
  )
    .argument('<token>', 'the spare, such as node-1-spare-1')
    .argument('<snapshot>', 'from "holdfast operator snapshot"')
    .addOption(receiptOption())
    .action(async (token: string, snapshot: string, options: Options & DrillOptions) => {
      const deployment = readDeployment(options.file);
      const ceremonies = new CeremonyHistory(deployment);
      if (options.receipt !== undefined) await requireUpgraded(deployment, ceremonies, token);
      endDrill(
        await drillHost(ceremonies, token, snapshot, await openKeyAtTerminal(options.key)),
        snapshot,
        options,
      );
    });
  return [policy, drill, firmware, readmit, retire];
}
