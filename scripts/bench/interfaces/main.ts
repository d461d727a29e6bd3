/** Times the same jobs through each interface that people call, with little data and with much. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Backend, type Command, runApp } from '../../../test/native/backend.ts';
import { buildVaultPage } from '../../pages/vault.ts';
import { closing, temporaryFolder } from '../cleanup.ts';
import { bytesIn, megabytes, SHAPES } from '../history/main.ts';
import { generate } from '../history/messenger-data.ts';
import { kotlinBench } from '../native/kotlin.ts';
import { NODE_APP } from '../native/main.ts';
import { swiftBench } from '../native/swift.ts';
import { logProgress, report } from '../report.ts';
import { inChromium, inWebClient } from './browser.ts';
import { inCli } from './cli.ts';
import type { Job, Times } from './job.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** Runs an app of the SDK that uploads to MinIO. */
const inApp =
  (app: Command) =>
  async ({ backend, user, data }: Job): Promise<Times> => {
    const device = { ...backend.newDevice(user), rounds: 1 };
    execFileSync('cp', ['-al', data, device.data]);
    const { backupMs, restoreMs, vaultMs } = await runApp(app, 'history', device);
    return { ...vaultMs, backup: backupMs[0], restore: restoreMs[0] };
  };

interface Row {
  /** Options of scripts/setup.sh. */
  readonly tools: readonly string[];
  build(): Promise<(job: Job) => Promise<Times>>;
}

const ROWS: Readonly<Record<string, Row>> = {
  node: { tools: [], build: async () => inApp(NODE_APP) },
  chromium: { tools: ['--chromium'], build: async () => inChromium },
  kotlin: { tools: ['--kotlin'], build: async () => inApp((await kotlinBench()).command) },
  swift: { tools: ['--swift'], build: async () => inApp((await swiftBench()).command) },
  cli: { tools: [], build: async () => inCli },
  web: {
    tools: ['--chromium'],
    async build() {
      buildVaultPage(ROOT, join(ROOT, 'share/vault'));
      return inWebClient;
    },
  },
};

export const INTERFACES: readonly string[] = Object.keys(ROWS);

/**
 * @param names some of `INTERFACES`
 * @param scales sizes of the data, in multiples of a usual folder of photos
 */
export async function interfaces(names: readonly string[], scales: readonly number[]): Promise<void> {
  const rows = Object.entries(ROWS).filter(([name]) => names.includes(name));
  const tools = rows.flatMap(([, row]) => row.tools);
  execFileSync(join(ROOT, 'scripts/setup.sh'), ['--strict', '--store', ...tools]);
  const built = new Map<string, (job: Job) => Promise<Times>>();
  for (const [name, row] of rows) {
    logProgress(`preparing ${name}`);
    built.set(name, await row.build());
  }
  const backend = await Backend.up(false);
  const stop = closing(() => backend.down());
  const { messages, files, meanFileBytes } = SHAPES.photos;
  for (const scale of scales) {
    const { folder, remove } = temporaryFolder();
    const data = join(folder, 'data');
    generate(data, { messages: scale * messages, files: scale * files, meanFileBytes });
    for (const [name, measure] of built) {
      execFileSync('sync');
      const times = await measure({ backend, user: `${name}-${scale * files}`, data, folder });
      const ms = Object.fromEntries(Object.entries(times).map(([job, time]) => [job, Math.round(time)]));
      report('interfaces', { name, dataMB: megabytes(bytesIn(data)), ms });
    }
    await remove();
  }
  await stop();
}
