/** The agent of an appliance. deploy/appliance/init.sh starts it as root, and restarts the machine when it ends. */
import { chmodSync, mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { listen } from '#platform/http';
import { readJson } from '#platform/system';
import * as v from '#protocol/schema';
import { Agent } from './agent.ts';
import { commitImage, readEfiFile, stageImage } from './boot-slots.ts';
import { IMAGE_FILE, imageSchema, PORTS } from './image.ts';
import { createListener } from './listener.ts';
import { measurementOf } from './measure.ts';
import { QUOTES_SOCKET, Services } from './services.ts';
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
    apply: (settings) => services.apply(settings),
    startNode: (pin, report) => services.startNode(pin, report),
    stopNode: () => services.stopNode(),
    stageImage,
    commitImage,
  },
  tpm,
);
await agent.boot();

const { server, quotes } = await createListener(agent, tpm, {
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
createServer(quotes).listen(QUOTES_SOCKET, () => chmodSync(QUOTES_SOCKET, 0o666));
await listen(server, { host: '::', port: PORTS.agent });
services.log('agent', `listens on port ${PORTS.agent}`);
