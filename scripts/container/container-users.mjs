// Prepares the nodes of a development fleet to run as two users each (Compose, scripts/image). Run it as
// root, with the folders of the nodes as arguments. The owner of a node's folder runs the core. The server's
// user gets the store, and may read NODE/shared, which has the configuration and the core's socket.
// With --host ADDRESS, the servers listen for clients there, so that a container can publish their ports.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

/** The user and group holdfast-server of the image. */
const SERVER = 10002;

const { values, positionals } = parseArgs({ options: { host: { type: 'string' } }, allowPositionals: true });

for (const folder of positionals) {
  const at = (path) => resolve(folder, path);
  const read = (path) => readFileSync(at(path), 'utf8');
  const config = JSON.parse(read('node.json'));
  const [shared, store] = [at('shared'), at(config.dataDir)];
  // With the setgid bit, the core's socket gets the server's group.
  execFileSync('install', ['-d', '-o', `${statSync(folder).uid}`, '-g', `${SERVER}`, '-m', '2750', shared]);
  const share = (name, content) => {
    // Compose runs this again while nodes start, and they must never read half a file.
    const temporary = join(shared, `${name}.new`);
    writeFileSync(temporary, content);
    chmodSync(temporary, 0o644);
    renameSync(temporary, join(shared, name));
    return name;
  };
  const split = {
    ...config,
    entryFile: share('fleet-entry.json', read(config.entryFile)),
    dataDir: store,
    core: { socket: 'core', dataDir: at('core') },
    token: { ...config.token, pinFile: at(config.token.pinFile) },
    public: {
      ...config.public,
      host: values.host ?? config.public.host,
      tlsCertificateFile: share('tls.pem', read(config.public.tlsCertificateFile)),
    },
  };
  share('node.json', `${JSON.stringify(split, undefined, 2)}\n`);
  mkdirSync(store, { recursive: true, mode: 0o700 });
  // Only once, because afterwards the server controls what is in it.
  if (statSync(store).uid !== SERVER) execFileSync('chown', ['-hR', `${SERVER}:${SERVER}`, store]);
}
