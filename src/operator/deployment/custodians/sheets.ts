/** Generates a sheet for each custodian, which lists their cards and what to do with them. It holds no secret. */
import type { ShareFile } from '../../ceremony/cards/share-files.ts';
import { type Deployment, RELEASE_ROLE, type Site } from '../deployment.ts';
import { STORAGE_NOTICES } from '../hosts/pin-store.ts';
import { type Files, fileNameOf, SIGNING_SOCKET } from '../layout.ts';

const GIVE: Readonly<Record<Deployment['runtime'], string>> = {
  appliance: 'holdfast custodian give --node NODE',
  systemd: 'sudo holdfast custodian give',
  compose: 'docker compose exec core holdfast custodian give',
  kubernetes: 'kubectl -n NAMESPACE exec -it holdfast-0 -c core -- holdfast custodian give',
};

const USES = new Map([
  [
    RELEASE_ROLE,
    `  Bring it to the ceremony that signs a new release. Never type it on a node.
  Without a meeting, ask an observer whether the release is to be signed, and run in the operator's folder
      holdfast custodian give --socket ${SIGNING_SOCKET}`,
  ],
  ['root', '  Bring it to the ceremony that signs a new root. Never type it on a machine that is online.'],
  [
    'publishing',
    `  Each new fleet entry needs it, at least once a year. Type it when the operator's command asks.`,
  ],
]);

/**
 * Generates the sheets of all custodians.
 * @param custody the share files of all active tokens and spares
 */
export function sheets(deployment: Deployment, custody: readonly ShareFile[]): Files {
  const names = new Set(custody.flatMap(({ shares }) => shares.map(({ custodian }) => custodian)));
  const files = new Map<string, string>();
  for (const name of names) {
    const base = fileNameOf(name);
    const own = custody.filter(({ shares }) => shares.some(({ custodian }) => custodian === name));
    files.set(
      files.has(`${base}.txt`) ? `${base}-${files.size}.txt` : `${base}.txt`,
      sheet(deployment, name, own),
    );
  }
  return Object.fromEntries(files);
}

/** Says when and where a custodian types the card for these sites. */
function occasion(runtime: Deployment['runtime'], sites: readonly Site[]): string {
  if (runtime === 'appliance')
    return 'When a node waits for it, go to your own copy of the folder that has "hosts", and run';
  const notices = sites.flatMap(({ name, storePin }) =>
    storePin ? `The host of ${name} stores the PIN. ${STORAGE_NOTICES[storePin]}\n  ` : [],
  );
  const need =
    notices.length === 0
      ? 'A node needs it after each restart.'
      : 'A node needs your card whenever it starts without a stored PIN.';
  return `${notices.join('')}${need} On the node's host, run`;
}

function giveCommands(runtime: Deployment['runtime'], sites: readonly Site[]): string {
  const commands = sites.map(({ kubernetes }) => GIVE[runtime].replace('NAMESPACE', kubernetes.namespace));
  return [...new Set(commands)].join('\n   or ');
}

function sheet(
  { name: fleet, people, runtime, sites }: Deployment,
  name: string,
  own: readonly ShareFile[],
): string {
  // Group by card, because a custodian has two cards for a role while its custody changes site by site.
  const cardOf = ({ shares }: ShareFile) => shares.find(({ custodian }) => custodian === name)?.recipient;
  const cards = [...Map.groupBy(own, cardOf).values()].map((files) => {
    const { role, threshold, shares } = files[0] as ShareFile;
    const opened = sites.filter((site) =>
      files.some(({ token }) => token.replace(/-spare-\d+$/, '') === site.name),
    );
    const use =
      USES.get(role) ??
      `  ${occasion(runtime, opened)}
      ${giveCommands(runtime, opened)}
  and type the two rows of the code. Bring it to the ceremony that replaces a token, too.`;
    return `Your card for the role "${role}"
  It opens: ${files.map(({ token }) => token).join(', ')}
  Any ${threshold} are needed of: ${shares.map(({ custodian }) => custodian).join(', ')}
${use}
`;
  });
  return `${name}, custodian of ${fleet}

${cards.join('\n')}
Keep your cards where only you can reach them, apart from those of other custodians.
Never send a code or a photo of a card, whoever asks.
If a card is lost or somebody saw it, tell ${people.operator.name} at once: all custodians of that role then
get new ones.
`;
}
