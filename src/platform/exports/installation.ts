/** What is installed on a machine of a deployment. */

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
