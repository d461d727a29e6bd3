/** `holdfast witness approve` and `withdraw`: a person decides which changes may wait in the log. */
import { Command } from 'commander';
import { print, say } from '#platform/output';
import { confirmed } from '#platform/prompts';
import { readConfiguration } from '#platform/system';
import { type Change, changeId, proposalsSchema } from '#protocol/attestation';
import { fail, toId } from '#protocol/base';
import { describeChange } from '../../audit/describe-change.ts';
import { approve, withdraw } from '../../witness/admission/approvals.ts';
import { readConfig } from '../../witness/config.ts';
import { Files } from '../../witness/files.ts';
import { configOption } from './partner.ts';

const QUESTIONS: Readonly<Record<Change['kind'], string>> = {
  image: 'It will be able to open every key. Did you read its source, and rebuild this measurement from it?',
  spare:
    "It will open all shares of its site. Do you know that this is a real machine with its vendor's firmware, and that nobody can clone its token?",
  firmware:
    "It will be able to open all shares of its site. Have you seen a machine with the vendor's own firmware give these digests, and is each program the vendor's?",
  'extra-start':
    'It may hide three guesses at every passcode, and takes effect at once. Do you know that the power cuts were real?',
  restore:
    'It gives more guesses at every passcode, brings back keys that people have deleted, and takes effect at once. Do you know that the tokens are lost, and that this is the newest snapshot?',
  policy:
    'It will judge all later changes. Are these cosigners and any standby independent of the operator, and these vendors real?',
};

function filesOfLog(file: string): Files {
  const { log, dataDir } = readConfig(file);
  if (log === undefined)
    fail('configuration', `${file} is that of a cosigner: only the witness approves changes`);
  return new Files(dataDir);
}

export function approvalCommands(): Command[] {
  const approving = new Command('approve')
    .description(
      'approve a new image, firmware, spare or policy of a fleet in TPM custody, an extra start, or a restore',
    )
    .argument('<proposals>', 'proposals.json from the operator')
    .option('--yes', 'do not ask for confirmation')
    .addOption(configOption())
    .action(async (file: string, { config, yes }: { config: string; yes?: true }) => {
      const files = filesOfLog(config);
      const proposals = readConfiguration(file, proposalsSchema).value;
      if (proposals.length === 0) say(`${file} proposes no change.`);
      for (const { fleet, change } of proposals) {
        say(`The operator of the fleet ${fleet} proposes ${describeChange(change)}.`);
        const agrees =
          yes ??
          (await confirmed(QUESTIONS[change.kind])) ??
          fail('configuration', 'there is no terminal to confirm at: pass --yes');
        const id = changeId(fleet, change);
        await (agrees ? approve(files, id) : withdraw(files, id));
        print(`${agrees ? 'approved' : 'not approved'}: ${id}`);
      }
    });
  const withdrawing = new Command('withdraw')
    .description('end an approval, so that no further host accepts the change')
    .argument('<change>', 'the id that "approve" printed')
    .addOption(configOption())
    .action(async (change: string, { config }: { config: string }) => {
      if (!(await withdraw(filesOfLog(config), toId(change))))
        fail('not-found', 'no change with this id is approved');
      print(`withdrawn: ${change}`);
    });
  return [approving, withdrawing];
}
