/** The agent of an appliance. deploy/appliance/init.sh starts it as root, and restarts the machine when it ends. */
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { networkInterfaces } from 'node:os';
import { listen } from '#platform/http';
import { readJson } from '#platform/system';
import * as v from '#protocol/schema';
import { Agent } from './agent/agent.ts';
import { createListener } from './agent/listener.ts';
import { EVENT_LOG_FILE } from './firmware/event-log.ts';
import { IMAGE_FILE, imageSchema, PORTS, TOKEN_FOLDER, USERS } from './image/image.ts';
import { measurementOf } from './image/measure.ts';
import { runTool } from './run-tool.ts';
import { commitImage, readEfiFile, stageImage } from './system/boot-slots.ts';
import { screenLines } from './system/screen.ts';
import { ANCHOR_SOCKET, QUOTES_SOCKET, Services } from './system/services.ts';
import { Terminal } from './system/terminal.ts';
import { Tpm } from './tpm/tpm.ts';

const RETRY_MS = 15 * 60_000;
const POLL_MS = 2_000;
/** The delay before a restart or power-off, so that the answer to that request is sent first. */
const ANSWER_MS = 500;
/**
 * Pressing the power button creates this file. If it exists when the agent exits, the machine powers off and does
 * not restart.
 */
const POWER_OFF_FILE = '/run/power-off';
const CLEAR_SCREEN = '\x1b[H\x1b[2J';
const TPM_FOLDER = '/run/tpm';
const STATE_FOLDER = '/var/lib/appliance';
for (const folder of [TPM_FOLDER, STATE_FOLDER]) mkdirSync(folder, { recursive: true, mode: 0o700 });

const image = v.parse(imageSchema, readJson(`/${IMAGE_FILE}`));
const env = { PATH: '/usr/bin', TPM2TOOLS_TCTI: 'device:/dev/tpmrm0' };
const readIfThere = (file: string): Buffer | undefined => (existsSync(file) ? readFileSync(file) : undefined);
const tpm = await Tpm.open(
  TPM_FOLDER,
  (args, input) => runTool('tpm2', args, { cwd: TPM_FOLDER, env, input }),
  readIfThere(EVENT_LOG_FILE),
);
const services = new Services(image, measurementOf(tpm.boot.imagePcrs));
for (const line of readFileSync('/run/boot.log', 'utf8').match(/.+/g) ?? []) services.log('disk', line);
services.log('agent', `the event log ${tpm.boot.programs ? 'explains' : 'does not explain'} PCR 4`);
const agent = new Agent(
  {
    serial: image.serial,
    folder: STATE_FOLDER,
    tokens: `${TOKEN_FOLDER}/tokens`,
    log: (line) => services.log('agent', line),
    apply: (settings, storage) => services.apply(settings, storage),
    token: (slot, pin) => services.token(slot, pin),
    openDisk: (key, isNew) => services.openDisk(key, isNew),
    sync: () => runTool('sync', []),
    startNode: (pin, report) => services.startNode(pin, report),
    stopNode: () => services.stopNode(),
    stageImage,
    commitImage,
  },
  tpm,
);
const { server, quotes, anchor } = await createListener(agent, tpm, {
  operatorKey: await readEfiFile('::operator.pem').then(String, () => undefined),
  vendor: readIfThere('/sys/class/dmi/id/sys_vendor')?.toString().trim(),
  logs: () => services.lines,
  doctor: () => services.doctor(),
  addTokens: (files) => services.addTokens(files),
  restart: (repair) => void setTimeout(() => exitCleanly(repair), ANSWER_MS),
  stop: async () => {
    await services.stopNode();
    setTimeout(() => writeFileSync(POWER_OFF_FILE, ''), ANSWER_MS);
  },
});
// Listen before `agent.boot` starts the core. The core's user owns the socket, so the server cannot connect.
await once(createServer(anchor).listen(ANCHOR_SOCKET), 'listening');
chownSync(ANCHOR_SOCKET, USERS.core, USERS.group);
await agent.boot();
// Restart the host later to try again, because seals can be opened only during boot.
if (agent.statement.state === 'lost') setTimeout(() => process.exit(), RETRY_MS);
setInterval(() => agent.anchor.raise('0').catch(() => undefined), 86_400_000);
createServer(quotes).listen(QUOTES_SOCKET, () => chmodSync(QUOTES_SOCKET, 0o666));
await listen(server, { host: '::', port: PORTS.agent });
services.log('agent', `listens on port ${PORTS.agent}`);

const screen = new Terminal('/dev/tty1');
let shown = '';
setInterval(() => {
  if (existsSync(POWER_OFF_FILE)) return void exitCleanly();
  const lines = screenLines(agent.status, networkInterfaces());
  const text = lines.join('\n');
  if (text === shown) return;
  shown = text;
  screen.write(`${CLEAR_SCREEN}${text}\n`);
  services.log('screen', lines.join('; '));
}, POLL_MS);

/** Stops the node first. The core then records a clean stop, and the next start does not count as unclean. */
async function exitCleanly(repair?: 'heal' | 'resync'): Promise<void> {
  await services.stopNode();
  if (repair !== undefined) services.requestRepair(repair, agent.settings);
  process.exit();
}
