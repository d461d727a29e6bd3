/** The commands of all packages, under the headings of `holdfast --help`. */
import { backupCommands, keyCommands } from '#backup/commands';
import { nodeCommands } from '#node/commands';
import { developmentCommands, operatorCommands } from '#operator/commands';
import type { Commands } from '#platform/output';
import { auditCommands, witnessCommands } from '#transparency/commands';

export const commands: Readonly<Record<string, Commands>> = {
  'Your backups': backupCommands,
  'Your backup key': keyCommands,
  'See what protects you': auditCommands(
    async () => (await import('#operator/transcripts')).verifyTranscript,
  ),
  'Run a service': { ...operatorCommands, ...nodeCommands, ...witnessCommands },
  ...(developmentCommands && { Develop: developmentCommands }),
};
