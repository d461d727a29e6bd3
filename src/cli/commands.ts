/** The commands of all packages, under the headings of `holdfast --help`. */
import { everydayCommands, keyCommands, openStorage } from '#backup/commands';
import { nodeCommands } from '#node/commands';
import { developmentCommands, operatorCommands, snapshotCommands } from '#operator/commands';
import type { Commands } from '#platform/output';
import { auditCommands, witnessCommands } from '#transparency/commands';

/**
 * Wraps the commands that verify roots and logs, which use OpenSSL. The users' commands verify through the
 * SDK, with WebCrypto.
 */
const withOpenSsl = (listed: Commands): Commands =>
  Object.fromEntries(
    Object.entries(listed).map(([name, { about, load }]) => [
      name,
      { about, load: () => import('./use-openssl.ts').then(load) },
    ]),
  );

export const commands: Readonly<Record<string, Commands>> = {
  'Everyday use': everydayCommands,
  'Your backup key and recovery methods': keyCommands,
  'For auditors': withOpenSsl(
    auditCommands(async () => (await import('#operator/transcripts')).verifyTranscript),
  ),
  'For operators': withOpenSsl({
    ...operatorCommands,
    ...snapshotCommands(openStorage),
    ...nodeCommands,
    ...witnessCommands,
  }),
  ...(developmentCommands && { 'For developers': developmentCommands }),
  More: {
    completion: {
      about: 'print a completion script for bash, zsh or fish',
      load: async () => (await import('./completion/command.ts')).completion(Object.values(commands)),
    },
  },
};
