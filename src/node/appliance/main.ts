/** The agent of an appliance. deploy/appliance/init.sh starts it as root, and restarts the machine when it ends. */
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { listen } from '#platform/http';
import { readJson } from '#platform/system';
import * as v from '#protocol/schema';
import { Agent } from './agent.ts';
import { commitImage, readEfiFile, stageImage } from './boot-slots.ts';
import { IMAGE_FILE, imageSchema, PORTS, USERS } from './image.ts';
import { createListener } from './listener.ts';
import { measurementOf } from './measure.ts';
import { ANCHOR_SOCKET, QUOTES_SOCKET, Services } from './services.ts';
import { runTool } from './tool.ts';
import { Tpm } from './tpm.ts';

const [TPM_FOLDER, STATE_FOLDER] = ['/run/tpm', '/var/lib/appliance'];
for (const folder of [TPM_FOLDER, STATE_FOLDER]) mkdirSync(folder, { recursive: true, mode: 0o700 });

const image = v.parse(imageSchema, readJson(`/${IMAGE_FILE}`));
const env = { PATH: '/usr/bin', TPM2TOOLS_TCTI: 'device:/dev/tpmrm0' };
const tpm = await Tpm.open(TPM_FOLDER, (args, input) =>
  runTool('tpm2', args, { cwd: TPM_FOLDER, env, input }),
);
const services = new Services(image, measurementOf(tpm.imagePcrs));
const agent = new Agent(
  {
    serial: image.serial,
    folder: STATE_FOLDER,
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
  logs: () => services.lines,
  doctor: () => services.doctor(),
  addTokens: (files) => services.addTokens(files),
  restart: (repair) => {
    // After the answer.
    setTimeout(async () => {
      await services.stopNode();
      if (repair !== undefined) services.requestRepair(repair, agent.settings);
      process.exit();
    }, 500);
  },
});
// Before the boot, which starts the core. Only the owner of a socket may write to it.
await once(createServer(anchor).listen(ANCHOR_SOCKET), 'listening');
chownSync(ANCHOR_SOCKET, USERS.core, USERS.group);
await agent.boot();
setInterval(() => agent.anchor.raise('0').catch(() => undefined), 86_400_000);
createServer(quotes).listen(QUOTES_SOCKET, () => chmodSync(QUOTES_SOCKET, 0o666));
await listen(server, { host: '::', port: PORTS.agent });
services.log('agent', `listens on port ${PORTS.agent}`);
