/** The files of a host's folder that configure its appliance. */
export {
  APPLIANCE_FILE,
  type ApplianceFile,
  parseSettings,
  type Settings,
  withoutHosts,
} from '../settings/settings.ts';
