/**
 * A real API server takes deploy/kubernetes, also under its strictest rules for pods, and the node takes the
 * configuration. Skipped where micromamba did not install Kubernetes (scripts/setup.sh --containers).
 * @needs containers
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { readConfig } from '../../src/node/core/config/config.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { end } from '../end.ts';
import { writeKustomization } from '../operator/deployment/hosts/kustomization.ts';

const project = join(import.meta.dirname, '../..');
const example = join(project, 'deploy/kubernetes/example');
const program = (name: string) => join(project, 'node_modules/.conda/bin', name);
const isThere = existsSync(program('kube-apiserver'));

interface Container {
  readonly name: string;
  readonly args: readonly string[];
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly securityContext: { runAsUser?: number };
  readonly volumeMounts: readonly { name: string; mountPath: string; subPath?: string; readOnly?: true }[];
}

interface Workload {
  readonly kind: string;
  readonly spec: {
    readonly template: {
      readonly spec: {
        readonly securityContext: { runAsUser: number };
        readonly shareProcessNamespace?: boolean;
        readonly initContainers: readonly Container[];
        readonly containers: readonly [Container];
      };
    };
  };
}

// Where all tests are skipped, nobody removes it.
const folder = isThere ? mkdtempSync(join(tmpdir(), 'holdfast-kubernetes-')) : '';
const running: ChildProcess[] = [];
let server: string;

const kubectl = (args: readonly string[], input?: string): string =>
  execFileSync(
    program('kubectl'),
    ['--server', server, '--insecure-skip-tls-verify', '--token', 'operator', ...args],
    {
      encoding: 'utf8',
      stdio: ['pipe', 'pipe', 'pipe'],
      ...(input !== undefined && { input }),
    },
  );
const built = () => execFileSync(program('kubectl'), ['kustomize', example], { encoding: 'utf8' });

beforeAll(async () => {
  if (!isThere) return;
  const [store = 0, peer = 0, port = 0] = await freePorts(3);
  const [client, url] = [`http://127.0.0.1:${store}`, `http://127.0.0.1:${peer}`];
  const start = (name: string, ...args: string[]) =>
    running.push(spawn(program(name), args, { stdio: 'ignore' }));
  const own = [
    '--listen-peer-urls',
    url,
    '--initial-advertise-peer-urls',
    url,
    '--initial-cluster',
    `default=${url}`,
  ];
  start(
    'etcd',
    '--data-dir',
    join(folder, 'etcd'),
    '--listen-client-urls',
    client,
    '--advertise-client-urls',
    client,
    ...own,
  );
  const key = join(folder, 'accounts.key');
  execFileSync('openssl', ['genrsa', '-out', key, '2048'], { stdio: 'ignore' });
  writeFileSync(join(folder, 'tokens'), 'operator,operator,1,system:masters\n');
  const accounts = [
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    '--service-account-issuer=test',
  ];
  const listening = [
    `--secure-port=${port}`,
    '--bind-address=127.0.0.1',
    `--cert-dir=${folder}`,
    `--token-auth-file=${join(folder, 'tokens')}`,
  ];
  start(
    'kube-apiserver',
    `--etcd-servers=${client}`,
    ...accounts,
    ...listening,
    '--disable-admission-plugins=ServiceAccount',
  );
  server = `https://127.0.0.1:${port}`;
  await vi.waitFor(() => expect(kubectl(['get', '--raw', '/readyz'])).toBe('ok'), {
    timeout: 100_000,
    interval: 500,
  });
});
afterAll(async () => {
  await Promise.all(running.reverse().map((one) => end(one)));
  if (isThere) rmSync(folder, { recursive: true });
});

test.runIf(isThere)(
  'the API server of Kubernetes accepts every object, and the pod under its strictest rules',
  () => {
    kubectl(['apply', '-f', join(example, 'namespace.yaml')]);
    const said = kubectl(['apply', '--dry-run=server', '--validate=strict', '-f', '-'], built());
    expect(said.trimEnd().split('\n')).toHaveLength(7);
    const { spec, metadata } = (
      workload().spec as unknown as { template: { spec: object; metadata: object } }
    ).template;
    const volumes = [...(spec as { volumes: object[] }).volumes, { name: 'data', emptyDir: {} }];
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { ...metadata, name: 'one', namespace: 'holdfast' },
      spec: { ...spec, volumes },
    };
    expect(kubectl(['create', '--dry-run=server', '-f', '-'], JSON.stringify(pod))).toContain(
      'pod/one created',
    );
  },
);

test.runIf(isThere)(
  'a cluster refuses a folder from before a change of custody, or from before a new fleet',
  async () => {
    const settings = [{ kubernetes: { namespace: 'guarded', siteGuard: true } }];
    const folderOf = (knownShares: string[], stage = 0) =>
      writeKustomization(settings, { shares: knownShares.at(-1)!, knownShares, stage });
    const [older, newer] = [folderOf(['first']), folderOf(['first', 'second'])];
    kubectl(['apply', '-k', older]);
    kubectl(['apply', '-k', newer]);
    // The API server loads a new policy within a few seconds.
    await vi.waitFor(
      () =>
        expect(() => kubectl(['apply', '--dry-run=server', '-k', older])).toThrow(
          /configmaps "holdfast".*change of custody.*statefulsets.apps "holdfast".*change of custody/s,
        ),
      { timeout: 60_000, interval: 500 },
    );
    expect(() => kubectl(['apply', '-k', folderOf(['first', 'from-another-copy'])])).toThrow(
      'change of custody',
    );
    kubectl(['apply', '-k', newer]);
    kubectl(['apply', '-k', folderOf(['first', 'second'], 1)]);
    expect(() => kubectl(['apply', '-k', newer])).toThrow('before a fleet was added');
    kubectl(['-n', 'guarded', 'rollout', 'restart', 'statefulset/holdfast']);
  },
);

const workload = () =>
  parseAllDocuments(built())
    .map((document) => document.toJS() as Workload)
    .find(({ kind }) => kind === 'StatefulSet') as Workload;

test.runIf(isThere)('the node accepts the configuration, and listens on the ports of its pod', () => {
  const { public: clients, peer, metrics } = readConfig(join(example, 'node.json'));
  const { ports } = workload().spec.template.spec.containers[0];
  expect(ports).toEqual([
    { name: 'public', containerPort: clients.port },
    { name: 'peer', containerPort: peer.port },
    { name: 'metrics', containerPort: metrics?.port },
  ]);
});

test.runIf(isThere)(
  "the server has a user of its own, and of the core's volumes sees only its store and the socket",
  () => {
    const config = readConfig(join(example, 'node.json'));
    const pod = workload().spec.template.spec;
    const [core, server] = [pod.initContainers.at(-1) as Container, pod.containers[0]];
    expect([core.args[1], server.args[1]]).toEqual(['core', 'server']);
    const userOf = ({ securityContext }: Container) =>
      securityContext.runAsUser ?? pod.securityContext.runAsUser;
    expect([userOf(core), userOf(server), pod.shareProcessNamespace]).toEqual([10_001, 10_002, undefined]);
    const shared = server.volumeMounts.filter(({ name }) =>
      core.volumeMounts.some((one) => one.name === name),
    );
    expect(shared).toEqual([
      { name: 'config', mountPath: '/etc/holdfast', readOnly: true },
      { name: 'data', subPath: 'data', mountPath: config.dataDir },
      { name: 'run', mountPath: '/run', readOnly: true },
    ]);
    expect(config.core).toEqual({ socket: '/run/holdfast/core', dataDir: '/var/lib/holdfast/core' });
  },
);
