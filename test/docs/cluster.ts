/**
 * A Kubernetes with a real kubelet, in a sandbox that reaches no other network. The test does what a cloud would:
 * it makes volumes, and gives addresses to load balancers.
 * @needs containers kubelet
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { Machine } from './machines.ts';
import { ROOT } from './pages.ts';
import { whyNoPodman } from './podman.ts';
import { Sandbox } from './sandbox.ts';

const PATH = `${ROOT}/node_modules/.conda/bin:${ROOT}/node_modules/.bin:${process.env['PATH']}`;

export async function whyNoCluster(): Promise<string | undefined> {
  const isInstalled = ['.conda/bin/kubelet', '.bin/containerd'].every((file) =>
    existsSync(join(ROOT, 'node_modules', file)),
  );
  return isInstalled ? whyNoPodman() : 'it needs scripts/setup.sh --containers --kubelet';
}

export class Cluster {
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-cluster-'));
  /** Where pods reach the machine. */
  readonly address = '10.200.0.1';
  readonly #sandbox = new Sandbox(
    ['unshare', '--net', '--uts', '--ipc', join(import.meta.dirname, 'cluster'), this.folder, this.address],
    { PATH },
  );
  #pid = '';

  /** @param images archives from `imageOf` */
  async start(images: readonly string[]): Promise<void> {
    await vi.waitFor(() => expect(this.#sandbox.output).toMatch(/ok$/), 300_000);
    this.#pid = this.#sandbox.pids('cluster')[0] ?? '';
    for (const image of images) await this.#type(`ctr --namespace k8s.io images import ${image}`);
    for (const state of ['create', 'condition=Ready'])
      await this.#type(`kubectl wait node/machine --for=${state} --timeout=5m`);
  }

  /** Opens a terminal on the machine, as the cluster's administrator. */
  terminal(cwd: string): Machine {
    const shell = new Machine(mkdtempSync(join(this.folder, 'home-')), cwd, PATH);
    shell.prefix = [
      'nsenter',
      `--target=${this.#pid}`,
      '--all',
      'env',
      `KUBECONFIG=${this.folder}/kubeconfig`,
    ];
    return shell;
  }

  #type(line: string): Promise<string> {
    return this.terminal(this.folder).type(line);
  }

  /** It is `local`, because the kubelet then applies `fsGroup` as on a cloud's disk. @returns its folder */
  async addVolume(
    namespace: string,
    claim = 'data-holdfast-0',
    accessMode = 'ReadWriteOncePod',
  ): Promise<string> {
    const path = join(this.folder, 'volumes', namespace);
    mkdirSync(path, { recursive: true });
    const anyMachine = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
    const spec = {
      local: { path },
      capacity: { storage: '1Ti' },
      accessModes: [accessMode],
      claimRef: { namespace, name: claim },
      nodeAffinity: { required: { nodeSelectorTerms: [anyMachine] } },
    };
    const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: namespace }, spec };
    await this.#type(`echo '${JSON.stringify(volume)}' | kubectl create -f -`);
    return path;
  }

  async assignAddress(namespace: string, ip: string): Promise<void> {
    const patch = JSON.stringify({ status: { loadBalancer: { ingress: [{ ip }] } } });
    await this.#type(
      `kubectl -n ${namespace} patch service holdfast holdfast-peer --subresource=status -p '${patch}'`,
    );
  }

  async end(): Promise<void> {
    await this.#sandbox.end();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
