/** Lists the CLI commands that set up and operate a service. */
import { existsSync } from 'node:fs';
import type { Commands } from '#platform/output';
import type { OpenStorage } from '../fleet-snapshots/job/store.ts';

export const operatorCommands: Commands = {
  init: {
    about: 'write the deployment file for a new fleet',
    load: async () => (await import('../cli/init.ts')).initCommand(),
  },
  deploy: {
    about: 'make, change, restore or retire the fleet of that file',
    load: async () => (await import('../cli/deploy.ts')).deployCommands(),
  },
  appliance: {
    about: 'build and run hosts that prove their code',
    load: async () => (await import('../cli/appliance.ts')).applianceCommands(),
  },
  custodian: {
    about: "give your share of an HSM token's PIN",
    load: async () => (await import('../cli/custodian.ts')).custodianCommands(),
  },
  operator: {
    about: 'watch a fleet, look up an account, or restart nodes in turn',
    load: async () => (await import('../cli/operator.ts')).operatorCommands(),
  },
  doctor: {
    about: 'diagnose a deployment, and list the maintenance that is due',
    load: async () => (await import('../cli/doctor.ts')).doctorCommand(),
  },
  'migrate-config': {
    about: 'replace old keys in configuration files',
    load: async () => (await import('../cli/migrate-config.ts')).migrateConfigCommand(),
  },
  ceremony: {
    about: 'observe a key ceremony, and verify its transcript',
    load: async () => (await import('../cli/ceremony.ts')).ceremonyCommands(),
  },
  token: {
    about: 'test an HSM token',
    load: async () => (await import('../cli/token.ts')).tokenCommands(),
  },
  tenant: {
    about: "delete, reset or erase a user's account",
    load: async () => (await import('../cli/tenant.ts')).tenantCommands(),
  },
};

/**
 * Returns the `snapshots` command.
 * @param openStorage the backup command's access to folders and S3
 */
export const snapshotCommands = (openStorage: OpenStorage): Commands => ({
  snapshots: {
    about: 'list and get the snapshots that the daily job has stored',
    load: async () => (await import('../cli/snapshots.ts')).snapshotsCommands(openStorage),
  },
});

/** The commands for development. Undefined in a release, which leaves out their code (scripts/release/stage.ts). */
export const developmentCommands: Commands | undefined = existsSync(new URL('../dev', import.meta.url))
  ? {
      dev: {
        about: 'run a fleet on this machine',
        load: async () => {
          // Build the native addons first, because the modules of `dev` cannot be imported without them.
          (await import('../cli/dev/prerequisites.ts')).buildAddons();
          return (await import('../cli/dev.ts')).devCommands();
        },
      },
      accounts: {
        about: 'run an account service that trusts everybody',
        load: async () => (await import('../cli/accounts.ts')).accountsCommands(),
      },
    }
  : undefined;
