/** Reports which revision of a deployment is installed on a machine. */

export {
  checksumOf,
  INSTALLATION_PATH,
  INSTALLING_FILE,
  type Installation,
  type InstallationPage,
  installation,
  installationPage,
  installationReports,
  isInstalling,
  REPORTING_MACHINES,
  type ReportingMachine,
  readInstallation,
  reportSecret,
} from '../files/installation.ts';
