import { TLS_VOLUME } from '../certificates/acme.ts';
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import { innerPorts, outerPorts } from './configs.ts';
import { type ContainerNode, clientMounts, isGroupNumber, yamlText } from './containers.ts';
import { PIN_VOLUME } from './pin-store.ts';
import { settingsDigests } from './restarts.ts';

const ETC = './etc:/etc/holdfast:ro';
const EVERY_SERVICE = {
  read_only: true,
  tmpfs: '/tmp',
  cap_drop: ['ALL'],
  security_opt: ['no-new-privileges:true'],
  ulimits: { core: 0 },
  // Restarts are safe: a core remembers a refused PIN in its volume, and does not try it again.
  restart: 'unless-stopped',
};
const CERTIFICATE_SERVICE = {
  ...EVERY_SERVICE,
  entrypoint: ['sh', '/etc/holdfast/renew-certificate.sh', '--watch'],
  user: 'holdfast-acme',
  volumes: [ETC, 'acme:/var/lib/holdfast-acme', `tls:${TLS_VOLUME}`],
  ports: ['80:8080'],
  healthcheck: { disable: true },
};

const literal = (text: string): string => text.replaceAll('$', '$$$$');

/**
 * Refers to a host's group by a variable. The image does not know the host's groups, so install.sh writes their
 * numbers into .env.
 */
const hostGroup = (group: string): string =>
  isGroupNumber(group) ? group : `\${HOLDFAST_GID_${group.replaceAll('-', '_')}:-${group}}`;

function nodeService(part: 'core' | 'server', node: ContainerNode) {
  return {
    command: ['node', part, '--config', '/etc/holdfast/node.json'],
    ...EVERY_SERVICE,
    labels: { 'holdfast.settings': settingsDigests(node.etc)[part] },
    // Without a grace period, Podman 4.3 kills at once, and running requests get no answer.
    stop_grace_period: '60s',
  };
}

function coreService(node: ContainerNode) {
  const { site, environment } = node;
  return {
    ...nodeService('core', node),
    environment: Object.fromEntries(
      Object.entries(environment).map(([name, value]) => [name, literal(value)]),
    ),
    volumes: [
      ETC,
      'socket:/run/holdfast',
      'core:/var/lib/holdfast',
      ...(site.storePin ? [`pin:${PIN_VOLUME}`] : []),
      ...clientMounts(site).map(({ path, readOnly }) => literal(`${path}:${path}${readOnly ? ':ro' : ''}`)),
    ],
    ...(site.groups.length > 0 && { group_add: site.groups.map(hostGroup) }),
    ...(site.devices.length > 0 && { devices: site.devices }),
    healthcheck: { disable: true },
  };
}

function serverService(node: ContainerNode, hasAcme: boolean) {
  const outer = outerPorts(node.site);
  const inner = innerPorts('compose', node.site);
  return {
    ...nodeService('server', node),
    user: 'holdfast-server',
    depends_on: ['core'],
    volumes: [
      ETC,
      'socket:/run/holdfast:ro',
      'store:/var/lib/holdfast-server',
      ...(hasAcme ? [`tls:${TLS_VOLUME}:ro`] : []),
    ],
    ports: [
      `${outer.public}:${inner.public}`,
      `${outer.peer}:${inner.peer}`,
      `${node.site.metrics}:${inner.metrics}`,
    ],
  };
}

/** Generates compose.yaml and copy-token.sh. */
export function composeFiles({ image, tls }: Deployment, node: ContainerNode): Files {
  const hasAcme = tls.acme !== undefined;
  const compose = {
    name: `holdfast-${node.site.name}`,
    services: {
      core: { image, ...coreService(node) },
      server: { image, ...serverService(node, hasAcme) },
      ...(hasAcme && { certificate: { image, ...CERTIFICATE_SERVICE } }),
    },
    volumes: {
      socket: {},
      core: {},
      store: {},
      // This volume is named after the fleet, not the site. A second site on the same container engine then finds
      // the first site's PIN there, and does not store its own.
      ...(node.site.storePin && { pin: { name: `holdfast-pin-${node.fleet}` } }),
      ...(hasAcme && { acme: {}, tls: {} }),
    },
  };
  return {
    'compose.yaml': yamlText('Generated. Put your changes into compose.override.yaml.', compose),
    'copy-token.sh': deployFile('copy-token.sh'),
  };
}
