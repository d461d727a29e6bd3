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
  newestReport,
  REPORT_AGE_MAX_MS,
  REPORTING_MACHINES,
  type ReleaseHistory,
  type ReportingMachine,
  readInstallation,
  releaseHistory,
  reportSecret,
  viewSecret,
} from '../files/installation.ts';
