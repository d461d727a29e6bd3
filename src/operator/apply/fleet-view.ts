/** Asks the nodes at their public addresses whether they serve. That needs no login and no secret. */
import { HttpClient } from '#platform/http';
import { INSTALLATION_PATH, type InstallationPage, installationPage } from '#platform/installation';
import { decodeText } from '#protocol/api';
import { fail } from '#protocol/base';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import { fetchInstallation } from '../clients/installation.ts';
import { fetchReadiness } from '../clients/readiness.ts';
import type { Inventory } from '../deployment/machines/inventory.ts';
import { describe } from '../report.ts';

const ANSWER_MS = 10_000;

export class FleetView {
  readonly #inventory: Inventory;
  readonly #client: HttpClient;

  constructor(inventory: Inventory) {
    this.#inventory = inventory;
    this.#client = new HttpClient({ tls: { ca: inventory.ca }, timeoutMs: ANSWER_MS, proxy: true });
  }

  /**
   * Finds the nodes that do not serve, or that somebody may restart at any moment.
   * @returns a sentence for each of them
   */
  async obstacles(names: readonly string[]): Promise<string[]> {
    const nodes = this.#inventory.nodes.filter(({ name }) => names.includes(name));
    const obstacles = await Promise.all(nodes.map(({ name, url }) => this.#describeObstacle(name, url)));
    return obstacles.filter((obstacle) => obstacle !== undefined);
  }

  /** Returns whether each node that answers is ready, by name. */
  async readiness(): Promise<ReadonlyMap<string, boolean>> {
    const readiness = new Map<string, boolean>();
    // A node that does not answer is left out.
    await Promise.allSettled(
      this.#inventory.nodes.map(async ({ name, url }) => {
        const { ready } = await fetchReadiness(`${url}/ready`, this.#client);
        readiness.set(name, ready);
      }),
    );
    return readiness;
  }

  async readyUrls(): Promise<string[]> {
    const readiness = await this.readiness();
    return this.#inventory.nodes.filter(({ name }) => readiness.get(name)).map(({ url }) => url);
  }

  /** Returns what the nodes say about installations. It asks the same nodes as `doctor` and the machines' reports. */
  async installationPages(): Promise<InstallationPage[]> {
    const { nodes, ca } = this.#inventory;
    const answers = await Promise.all(nodes.map(({ url }) => fetchInstallation(url, ca)));
    return answers.filter((answer) => typeof answer !== 'string');
  }

  /** Whether a node serves an entry of the log that does not permit the release. A node refuses to start with that. */
  async forbidsRelease(): Promise<boolean> {
    const { nodes, fleet, measurement } = this.#inventory;
    const answers = await Promise.allSettled(nodes.map(({ url }) => this.#client.read(`${url}/v1/bundle`)));
    return answers.some((answer) => {
      if (answer.status === 'rejected' || answer.value.status !== 200) return false;
      const { entry } = parseSignedEntry(parseBundle(answer.value.body.toString()).entry);
      const listed = entry.fleets.find((one) => one.fleet.id === fleet);
      return listed !== undefined && !listed.measurements.some(({ digest }) => digest === measurement);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }

  async #describeObstacle(name: string, url: string): Promise<string | undefined> {
    try {
      const obstacle = await this.#obstacleAt(url);
      return obstacle === undefined ? undefined : `${name} ${obstacle}`;
    } catch (error) {
      return `${name} does not answer (${describe(error)})`;
    }
  }

  async #readPage(url: string): Promise<InstallationPage> {
    const { status, body } = await this.#client.read(`${url}${INSTALLATION_PATH}`);
    if (status !== 200) fail('unreachable', `status ${status}`);
    return decodeText(installationPage, body.toString(), 'the answer');
  }

  async #obstacleAt(url: string): Promise<string | undefined> {
    // Read the flag first. In the other order, a whole installation could fail between the two requests.
    if ((await this.#readPage(url)).isInstalling) return 'is being installed';
    const { ready, membership } = await fetchReadiness(`${url}/ready`, this.#client);
    if (ready) return undefined;
    return membership === 'voting' ? 'is not ready' : `is not ready (${membership})`;
  }
}
