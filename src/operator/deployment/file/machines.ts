/** Defines the keys under `machines`, which say who installs each machine and how it is reached. */
import * as v from '#protocol/schema';
import { personName } from '../../ceremony/participants.ts';
import { described, matching } from './values.ts';

const USER = String.raw`(?:(?<user>\w[\w.@%-]*)@)?`;
const HOST_AND_PORT = new RegExp(String.raw`^(?:ssh://)?${USER}(?<host>\w[\w.%-]*)(?::(?<port>\d{1,5}))?/?$`);
/** ssh takes an IPv6 address only without brackets, and so never with a port. */
const IPV6 = new RegExp(String.raw`^${USER}\[?[0-9a-f]*:[0-9a-f]*:[\w:.%]+\]?$`, 'i');

function isDestination(text: string): boolean {
  const groups = HOST_AND_PORT.exec(text)?.groups;
  if (groups === undefined) return IPV6.test(text);
  const port = Number(groups['port'] ?? 22);
  return port >= 1 && port <= 65_535;
}

/** Turns `host:port` into a URI, and drops the brackets of an address. ssh would take either for a host's name. */
function asSshTakesIt(text: string): string {
  const { user, host, port } = HOST_AND_PORT.exec(text)?.groups ?? {};
  if (port === undefined || text.startsWith('ssh://')) return text.replace(/[[\]]|\/$/g, '');
  return `ssh://${user === undefined ? '' : `${encodeURIComponent(user)}@`}${host}:${port}`;
}

export const sshDestination = v.pipe(
  v.nonEmptyText(300),
  v.check(
    isDestination,
    'expected a destination for ssh, such as root@host or root@host:2222. For an IPv6 address with a port, use a name from your ssh configuration',
  ),
  v.transform(asSshTakesIt),
);
export const remoteFolder = matching(/^(\/\w[\w.+-]*){2,}$/, 'expected a folder such as /root/node-1');

export const machine = v.strictObject({
  admin: described(
    v.optional(personName),
    'Who has root there, and gets its folder from `--export`. Default: the operator.',
  ),
  ssh: described(
    v.optional(sshDestination),
    "What `ssh` connects to, such as root@host, root@host:2222 or a name in your ssh configuration. Default: the host of its `url`. The publisher's default is the machine of `snapshot-job`.",
  ),
  folder: described(
    v.optional(remoteFolder),
    'Where its folder is kept on the machine. Default: /root/NAME.',
  ),
});
