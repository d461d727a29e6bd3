/**
 * Debian's Prometheus, which reads a running fleet and knows our alarms. It does not wait before it raises
 * one.
 * @needs prometheus
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../src/operator/local/ports.ts';
import { end } from '../end.ts';

const ALARMS = join(import.meta.dirname, '../../deploy/alerts.yml');

export interface Raised {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string };
}

export class Prometheus {
  readonly #process: ChildProcess;
  readonly #url: string;

  private constructor(process: ChildProcess, url: string) {
    this.#process = process;
    this.#url = url;
  }

  /** @param targets addresses of metrics, as `127.0.0.1:9464` */
  static async over(folder: string, targets: readonly string[]): Promise<Prometheus> {
    mkdirSync(folder);
    writeFileSync(join(folder, 'alerts.yml'), readFileSync(ALARMS, 'utf8').replace(/^ +for: .*\n/gm, ''));
    const scraped = { job_name: 'holdfast', static_configs: [{ targets }] };
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['alerts.yml'],
      scrape_configs: [scraped],
    };
    writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify(config));
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const options = [
      `--config.file=${folder}/prometheus.yml`,
      `--storage.tsdb.path=${folder}/data`,
      `--web.listen-address=${address}`,
    ];
    return new Prometheus(spawn('prometheus', options, { stdio: 'ignore' }), `http://${address}`);
  }

  async #get<T>(path: string): Promise<T> {
    const { status, data, error } = (await (await fetch(`${this.#url}/api/v1/${path}`)).json()) as {
      status: string;
      data: T;
      error?: string;
    };
    if (status !== 'success') throw new Error(error);
    return data;
  }

  /** @returns how many series it finds */
  async count(query: string): Promise<number> {
    return (await this.#get<{ result: readonly unknown[] }>(`query?query=${encodeURIComponent(query)}`))
      .result.length;
  }

  async raised(): Promise<readonly Raised[]> {
    return (await this.#get<{ alerts: readonly Raised[] }>('alerts')).alerts;
  }

  async end(): Promise<void> {
    await end(this.#process);
  }
}
