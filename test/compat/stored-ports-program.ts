/**
 * Loaded before the CLI (stored-fleet.ts). A signed entry names the ports of its nodes, and a test must
 * take free ones, so this forwards the CLI's connections. STORED_PORTS has the pairs of ports as JSON.
 */
import tls from 'node:tls';

const ports = new Map<string, number>(JSON.parse(`${process.env['STORED_PORTS']}`));
const { connect } = tls;

tls.connect = ((options: tls.ConnectionOptions, connected?: () => void) => {
  const port = ports.get(`${options.port}`);
  if (port === undefined) throw new Error(`no program of the fixture has port ${options.port}`);
  return connect({ ...options, port }, connected);
}) as typeof tls.connect;
