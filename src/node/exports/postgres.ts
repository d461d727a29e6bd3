/** A node's PostgreSQL database, for `holdfast doctor`. Importing this loads the driver. */

export { Database, type DatabaseAddress } from '../server/store/postgres/database.ts';
export { inspect, NO_REPLICA } from '../server/store/postgres/inspect.ts';
