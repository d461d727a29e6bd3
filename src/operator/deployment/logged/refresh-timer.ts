/** The timer that runs `holdfast operator refresh`, and its installer for the machine with the deployment's folder. */
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files, OPERATOR_CONFIG } from '../layout.ts';

interface RefreshService {
  readonly user: string;
  /** The path of `holdfast`. */
  readonly command: string;
  readonly config: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly evidenceDir: string | undefined;
  /** More lines for the section Service. */
  readonly settings?: readonly string[];
}

/** systemd reads the escapes of JSON, and expands %. */
const quoted = (text: string): string => JSON.stringify(text).replaceAll('%', '%%');
/** In arguments it also expands $. */
const argument = (text: string): string => quoted(text.replaceAll('$', '$$$$'));

/** The units, and the script that enables and tries them. */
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

/** For the folder `operator`. The service runs there, as the user who generates it. */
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
