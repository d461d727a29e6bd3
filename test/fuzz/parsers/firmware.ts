/** The event logs of firmware. */
import { describeEvent } from '../../../src/appliance/firmware/event-data.ts';
import { parseEventLog } from '../../../src/appliance/firmware/event-log.ts';
import { checkFirmware } from '../../../src/operator/appliance/check-firmware.ts';
import { Report } from '../../../src/operator/report.ts';
import { FIRMWARES, LOADER, secureBoot, writeLog } from '../../appliance/firmware.ts';
import type { Parser } from '../parser.ts';

const eventLog: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'configuration', 'too-large'],
  seeds: () =>
    Object.values(FIRMWARES).map((events) => writeLog([secureBoot(1), ...events, LOADER], { locality: 3 })),
  read(bytes) {
    const log = parseEventLog(Buffer.from(bytes));
    for (const event of log.events) describeEvent(event);
    checkFirmware(new Report(), log);
    return writeLog(log.events, log);
  },
};

export const firmware = { 'event-log': eventLog };
