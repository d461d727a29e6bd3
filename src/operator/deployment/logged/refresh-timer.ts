/** Generates the systemd timer that runs `holdfast operator refresh`, and the script that installs it. */
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files, OPERATOR_CONFIG } from '../layout.ts';

interface RefreshService {
  readonly user: string;
  /** The path of the CLI, `holdfast`. */
  readonly command: string;
  readonly config: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly evidenceDir: string | undefined;
  /** Further lines for the unit's [Service] section. */
  readonly settings?: readonly string[];
}

/** Quotes a value for a unit file. systemd reads the escapes of JSON, and expands %. */
const quoted = (text: string): string => JSON.stringify(text).replaceAll('%', '%%');
/** Quotes an argument of ExecStart, in which systemd also expands $. */
const argument = (text: string): string => quoted(text.replaceAll('$', '$$$$'));

/** Generates the service, its timer, and the script that enables and tests them. */
export function refreshFiles({
  user,
  command,
  config,
  environment,
  evidenceDir,
  settings = [],
}: RefreshService): Files {
  const evidence = evidenceDir === undefined ? '' : ` --evidence ${argument(evidenceDir)}`;
  const lines = [
    `User=${user}`,
    ...Object.entries(environment).map((pair) => `Environment=${quoted(pair.join('='))}`),
    `ExecStart=${quoted(command)} operator refresh --config ${argument(config)}${evidence}`,
    ...settings,
  ];
  return {
    'holdfast-refresh.service': `${deployFile('publisher/holdfast-refresh.service')}${lines.join('\n')}\n`,
    'holdfast-refresh.timer': deployFile('publisher/holdfast-refresh.timer'),
    'install-timer.sh': deployFile('publisher/install-timer.sh'),
  };
}

/** Generates the timer's files for the folder `operator`. The service runs there, as the user who generates them. */
export function timerFiles({ at, logged }: Deployment, environment: Readonly<Record<string, string>>): Files {
  const { 'install-timer.sh': installer = '', ...units } = refreshFiles({
    user: userInfo().username,
    command: resolve(process.env['HOLDFAST_COMMAND'] ?? '/usr/local/bin/holdfast'),
    config: at(OPERATOR_CONFIG),
    environment,
    evidenceDir: logged?.evidenceDir,
  });
  return { ...units, 'install.sh': installer };
}
