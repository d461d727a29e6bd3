/**
 * Installs settings or a new image on all appliances of a deployment. An interrupted rollout can be repeated,
 * because it asks each host for its state.
 */
import { cpSync, existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fetchStatus, isSwitchedOff } from '#appliance/operator-client';
import { fail, HoldfastError, toId } from '#protocol/base';
import { reachHost } from '../../appliance/custody-calls.ts';
import {
  admitImage,
  asOperator,
  describeStatus,
  findHost,
  type Host,
  install,
  upgrade,
} from '../../appliance/host-folder.ts';
import { probeClient } from '../../clients/readiness.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import { rollingRestart } from '../../rolling-restart.ts';
import type { Signer } from '../../signer.ts';
import type { Context } from '../ceremonies/later-ceremonies.ts';
import type { Deployment } from '../deployment.ts';
import { HOSTS, OPERATOR_CONFIG, readAuthority, SETTINGS } from '../layout.ts';

/** How long to wait for an upgraded host. The host itself abandons a new image after 20 minutes. */
const READY_MS = 25 * 60_000;
const POLL_MS = 1_000;

/** Copies the operator's own settings files into a host's folder, replacing files of the same name. */
export function copySettings(at: Deployment['at'], node: string): void {
  const own = at(`${SETTINGS}/${node}`);
  if (existsSync(own)) cpSync(own, at(`${HOSTS}/${node}/etc`), { recursive: true, dereference: true });
}

/**
 * Checks that all spares answer, and returns advice that names those that are switched off. A spare that is left
 * out of an upgrade is lost, so leaving one out is suggested only if it does not answer at all.
 * @param agents the addresses of the spares' agents, by name
 * @throws the error of a spare that fails in another way, with its name
 */
export async function sparesObstacle(agents: ReadonlyMap<string, string>): Promise<string | undefined> {
  const answers = [...agents].map(([name, url]) =>
    fetchStatus(url).then(
      () => [],
      (error: HoldfastError) =>
        isSwitchedOff(error) ? [name] : fail(error.code, `${name}: ${error.message}`, error.evidence, error),
    ),
  );
  const off = (await Promise.all(answers)).flat();
  return off.length > 0 ? `Switch on ${off.join(', ')}. Name a dead spare in --without.` : undefined;
}

export class Rollout {
  readonly #context: Context;
  readonly #signer: Signer;
  readonly #say: (line: string) => void;

  constructor(context: Context, signer: Signer, say: (line: string) => void) {
    this.#context = context;
    this.#signer = signer;
    this.#say = say;
  }

  get sites(): string[] {
    return this.#context.deployment.sites.map(({ name }) => name);
  }

  get spares(): string[] {
    return this.sites.flatMap((name) => this.#context.ceremonies.tokensOf(name).spare ?? []);
  }

  /** Installs the settings on every site, and resolves when all nodes vote. */
  async install(): Promise<void> {
    const { at } = this.#context.deployment;
    const idle: string[] = [];
    for (const name of this.sites) {
      copySettings(at, name);
      const { state, settled } = await fetchStatus(this.#host(name).settings.url);
      if (state !== 'running' || !settled) idle.push(name);
    }
    const installAt = async (name: string): Promise<void> => {
      const host = this.#host(name);
      this.#say(describeStatus(host, await install(host, await asOperator(host, this.#signer))));
    };
    // Start all idle nodes first, because no node of a new fleet votes before the other nodes run.
    for (const name of idle) await installAt(name);
    await this.#oneAtATime(async (name) => {
      if (!idle.includes(name)) await installAt(name);
    });
  }

  /**
   * Returns the image that each site's TPM attests.
   * @throws `configuration` unless all sites are in TPM custody
   */
  async runningImages(): Promise<string[]> {
    const { ceremonies } = this.#context;
    const reached = this.sites.map((name) => {
      const held = ceremonies.tpmCustodyOf(ceremonies.tokensOf(name).active);
      return (
        held?.published.host ??
        fail(
          'configuration',
          `${name} is not in TPM custody: use "holdfast appliance upgrade NODE --image FOLDER --key KEY"`,
        )
      );
    });
    return Promise.all(reached.map(async (host) => (await reachHost(host, this.#signer)).image));
  }

  /**
   * Asks the first site's host whether the new image has waited long enough in the log.
   * @returns why the image must wait longer, if it must
   */
  async gateObstacle(): Promise<string | undefined> {
    const images = await this.runningImages();
    if (images.includes(this.#context.release.measurement)) return undefined;
    try {
      await this.#admit(this.#host(this.sites[0] ?? ''));
      return undefined;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { hoursLeft, waitingFor } = error.evidence;
      if (hoursLeft !== undefined) return `The image must stay in the log. Hours left: ${hoursLeft}.`;
      if (waitingFor !== undefined) return `The waiting time is not yet attested by ${waitingFor}.`;
      throw error;
    }
  }

  /**
   * Checks that the spares can be upgraded, except those in `without`.
   * @returns what to do first, if anything
   */
  sparesObstacle(without: readonly string[]): Promise<string | undefined> {
    const wanted = this.spares.filter((name) => !without.includes(name));
    return sparesObstacle(new Map(wanted.map((name) => [name, this.#host(name).settings.url])));
  }

  /**
   * Upgrades the sites one at a time, and then the spares. Spares come last because they run no node, and so would
   * commit to an image even if its node does not start.
   */
  async upgrade(without: readonly string[]): Promise<void> {
    await this.#oneAtATime((name) => this.#upgradeHost(name));
    for (const name of this.spares) if (!without.includes(name)) await this.#upgradeHost(name);
    this.#context.ceremonies.records.saveLeftOut(without);
  }

  async #upgradeHost(name: string): Promise<void> {
    const { measurement, file } = this.#context.release;
    const host = this.#host(name);
    if ((await fetchStatus(host.settings.url)).image !== measurement) {
      await this.#admit(host);
      await upgrade(host, await asOperator(host, this.#signer), file);
    }
    for (const untilMs = performance.now() + READY_MS; performance.now() < untilMs; await pause(POLL_MS)) {
      const status = await fetchStatus(host.settings.url).catch(() => undefined);
      if (status?.image === measurement && status.settled)
        return this.#say(`${name} has image ${status.serial}.`);
    }
    fail(
      'unreachable',
      `${name} did not get ready with the new image, so no further host was changed: see "holdfast appliance logs ${name} --key KEY"`,
    );
  }

  async #admit(host: Host): Promise<void> {
    const { deployment, release } = this.#context;
    const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
    await admitImage(host, await asOperator(host, this.#signer), toId(release.measurement), log);
  }

  async #oneAtATime(change: (name: string) => Promise<void>): Promise<void> {
    const { at, tls } = this.#context.deployment;
    const [fleet = fail('alarm', 'the fleet entry lists no fleet')] = this.#context.ceremonies.entry.fleets;
    await using client = probeClient(tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile'));
    await rollingRestart(fleet, { only: this.sites, client, change, waitMs: READY_MS, say: this.#say });
  }

  #host(name: string): Host {
    return findHost(this.#context.deployment.at(HOSTS), name);
  }
}
