/** Defines the keys under `machines`, which say who installs each machine and how it is reached. */
import * as v from '#protocol/schema';
import { personName } from '../../ceremony/participants.ts';
import { described, matching } from './values.ts';

export const sshDestination = matching(
  /^\w[\w.@:/%[\]-]{0,254}$/,
  'expected a destination for ssh, such as root@host',
);
export const remoteFolder = matching(/^(\/\w[\w.+-]*){2,}$/, 'expected a folder such as /root/node-1');

export const machine = v.strictObject({
  admin: described(
    v.optional(personName),
    'Who has root there, and gets its folder from `--export`. Default: the operator.',
  ),
  ssh: described(
    v.optional(sshDestination),
    "What `ssh` connects to, such as root@host or a name in your ssh configuration. Default: the host of its `url`. The publisher's default is the machine of `snapshot-job`.",
  ),
  folder: described(
    v.optional(remoteFolder),
    'Where its folder is kept on the machine. Default: /root/NAME.',
  ),
});
