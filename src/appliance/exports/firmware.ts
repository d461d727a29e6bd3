/** Reading and comparing a firmware's event logs. */

export { describeDifference } from '../firmware/boot.ts';
export { describeEvent, isFailedBootAttempt, programOf, variableOf } from '../firmware/event-data.ts';
export {
  EVENT_LOG_BYTES_MAX,
  EVENT_LOG_FILE,
  EVENT_TYPES,
  type EventLog,
  eventsIn,
  type LoggedEvent,
  parseEventLog,
  replay,
} from '../firmware/event-log.ts';
