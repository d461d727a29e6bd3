/** Brings settings or an image to all appliances of a deployment. The hosts' answers show how far an earlier run got. */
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

/** A host gives up a new image after 20 minutes. */
const READY_MS = 25 * 60_000;
const POLL_MS = 1_000;

/** Adds the operator's own files to the settings of a host. They replace files of the same name. */
export function copySettings(at: Deployment['at'], node: string): void {
  const own = at(`${SETTINGS}/${node}`);
  if (existsSync(own)) cpSync(own, at(`${HOSTS}/${node}/etc`), { recursive: true, dereference: true });
}

/**
 * A spare that is left out is lost, so only silence may suggest that.
 * @param agents the addresses of spares, by name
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

  /** Resolves when all nodes vote. */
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
    // No node of a new fleet votes before the others run.
    for (const name of idle) await installAt(name);
    await this.#oneAtATime(async (name) => {
      if (!idle.includes(name)) await installAt(name);
    });
  }

  /** The images that the sites' TPMs attest. @throws `configuration` unless all are in TPM custody */
  async runningImages(): Promise<string[]> {
    const { ceremonies } = this.#context;
    const reached = this.sites.map((name) => {
      const held = ceremonies.tpmCustodyOf(ceremonies.tokensOf(name).inForce);
      return (
        held?.published.host ??
        fail('configuration', `${name} is not in TPM custody: use "holdfast appliance upgrade"`)
      );
    });
    return Promise.all(reached.map(async (host) => (await reachHost(host, this.#signer)).image));
  }

  /** Asks a host's gate. @returns why the image must wait longer, if it must */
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

  /** @returns what keeps the spares from an upgrade, if anything */
  sparesObstacle(without: readonly string[]): Promise<string | undefined> {
    const wanted = this.spares.filter((name) => !without.includes(name));
    return sparesObstacle(new Map(wanted.map((name) => [name, this.#host(name).settings.url])));
  }

  /** Spares come last: they run no node, and so would keep an image whose node does not start. */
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
      `${name} did not get ready with the new image, so no further host was changed: see "holdfast appliance logs ${name}"`,
    );
  }

  async #admit(host: Host): Promise<void> {
    const { deployment, release } = this.#context;
    const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
    await admitImage(host, await asOperator(host, this.#signer), toId(release.measurement), log);
  }

  async #oneAtATime(change: (name: string) => Promise<void>): Promise<void> {
    const { at, tls } = this.#context.deployment;
    const [fleet = fail('alarm', 'an entry without a fleet')] = this.#context.ceremonies.entry.fleets;
    const client = probeClient(tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile'));
    try {
      await rollingRestart(fleet, { only: this.sites, client, change, waitMs: READY_MS, say: this.#say });
    } finally {
      await client.close();
    }
  }

  #host(name: string): Host {
    return findHost(this.#context.deployment.at(HOSTS), name);
  }
}
