/**
 * Follows plans with install.sh on a host with systemd, lego and Pebble. The release's Node.js is this checkout's, but
 * only says that it waits for custodians, in place of a node. production-guide.test.ts and stored-pin.test.ts wait for real nodes.
 */
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { someEdits } from '../operator/deployment/edits.ts';
import { PaperDeployment } from '../operator/deployment/paper.ts';
import { runs } from '../sweep.ts';
import { Host } from './host.ts';
import { runInOrder } from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';

const WAITING_SERVER = `
  const state = JSON.stringify({ ready: false, troubles: ["waits-for-custodians: node-1"] });
  const { port } = JSON.parse(fs.readFileSync("/etc/holdfast/node.json")).metrics;
  http.createServer((_, answer) => answer.writeHead(503).end(state)).listen(port)`;
const RUNTIME = `#!/bin/sh
case $* in
  */launch.ts*server*) exec /srv/node -e '${WAITING_SERVER}' ;;
  */launch.ts*) exec sleep infinity ;;
esac
exec /srv/node "$@"
`;
const INSTALL = 'sh node-1/install.sh';
const TIMER = 'holdfast-certificate.timer';
const obstacle = await whyNoSandbox();

describe('a host with systemd', { timeout: 600_000 }, () => {
  let paper: PaperDeployment;
  let host: Host;
  const installed = (path: string) => readFileSync(join(host.root, path), 'utf8');
  const issuer = () => new X509Certificate(installed('etc/holdfast/tls.pem')).issuer;
  const starts = async () => (await host.invocations()).match(/(?<==)\w+/g) ?? [];

  function bring(folder = paper.at('hosts/node-1')): void {
    rmSync(join(host.home, 'node-1'), { recursive: true, force: true });
    cpSync(folder, join(host.home, 'node-1'), { recursive: true, preserveTimestamps: true });
  }

  /** @returns the plan */
  async function change(...edits: object[]): Promise<string> {
    paper.edit(...edits);
    const plan = await paper.generate();
    bring();
    await host.type(INSTALL);
    return plan;
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    paper = await PaperDeployment.create(RUNTIME);
    host = new Host(join(paper.root, 'install'), [
      '--private-network',
      `--bind-ro=${process.execPath}:/srv/node`,
    ]);
    await host.boot();
  });
  afterAll(async () => {
    await host?.powerOff();
    paper?.remove();
  });

  test("install.sh leaves the host's own Node.js alone, and changes nothing with wrong options", async () => {
    writeFileSync(join(host.root, 'usr/local/bin/node'), 'its own');
    bring();
    for (const option of ['--force', '--wait=soon'])
      expect(await host.try(`${INSTALL} ${option}`)).toMatchObject({ code: 1 });
    expect(existsSync(join(host.root, 'etc/holdfast'))).toBe(false);
    await change();
    expect(installed('usr/local/bin/node')).toBe('its own');
    await host.type('systemctl is-active holdfast-core && systemctl is-active holdfast-server');
  });

  test.for([
    ['systemctl disable holdfast-core', 'holdfast-core is not enabled'],
    ['systemctl stop holdfast-server', 'holdfast-server is not running'],
    ['rm /etc/holdfast/fleet-entry.json', 'fleet-entry.json is missing'],
    ['rm /etc/holdfast/tls.pem', 'tls.pem is missing'],
    ['rm /opt/holdfast/current/manifest.note', 'manifest.note is missing'],
    ['rm /opt/holdfast/current/LICENSE', 'is damaged'],
    ['rm /usr/local/lib/holdfast-launch/release/launch.ts', 'launch.ts is missing'],
    ['chmod 0666 /etc/holdfast/node.json', 'another mode or group'],
    ['touch node-1/units/holdfast-pin.socket', 'holdfast-pin.socket is missing'],
    ['touch /etc/holdfast/restart', 'an interrupted installation'],
  ] as const)(
    'after "%s", --check reports a fault, and an installation mends it',
    async ([damage, fault]) => {
      await host.type(damage);
      expect(await host.type(`${INSTALL} --check`)).toContain(fault);
      await host.type(INSTALL);
      expect(await host.type(`${INSTALL} --check`)).toBe('');
    },
  );

  test.for([
    'etc/holdfast/node.json',
    'etc/systemd/system/holdfast-core.service',
    'etc/systemd/system/holdfast-core.service.d/module.conf',
  ])('an edit of /%s is erased only with a flag', async (path) => {
    const generated = installed(path);
    writeFileSync(join(host.root, path), `${generated}\n`);
    expect(await host.try(INSTALL)).toEqual({
      code: 1,
      screen: expect.stringContaining(`/${path} was edited`),
    });
    expect(installed(path)).toBe(`${generated}\n`);
    await host.type(`${INSTALL} --discard-edits`);
    expect(installed(path)).toBe(generated);
  });

  test('a host folder is refused if the installation of a newer one has begun, even if that did not finish', async () => {
    const older = join(paper.root, 'before-the-change');
    cpSync(paper.at('hosts/node-1'), older, { recursive: true });
    paper.edit({ login: { minWaitSeconds: 60 } });
    await paper.generate();
    bring();
    await host.type('mkdir -p fails && ln -sf /bin/false fails/systemctl');
    expect(
      await host.try(`PATH=~/fails:$PATH; ${INSTALL}; code=$?; PATH=\${PATH#*:}; (exit $code)`),
    ).toMatchObject({ code: 1 });
    bring(older);
    expect(await host.try(INSTALL)).toEqual({ code: 1, screen: expect.stringContaining('--allow-older') });
    await host.type(`${INSTALL} --allow-older`);
    await change();
  });

  test("the folder's certificate is installed once, whatever its file date, and does not overwrite a later renewal on the host", async () => {
    await host.type('echo >>node-1/tls.pem && touch -d 2001-01-01 node-1/tls.pem');
    await host.type(`${INSTALL} && cmp node-1/tls.pem /etc/holdfast/tls.pem`);
    await host.type(`echo >>/etc/holdfast/tls.pem && touch node-1/tls.pem && ${INSTALL}`);
    expect(await host.try('cmp node-1/tls.pem /etc/holdfast/tls.pem')).toMatchObject({ code: 1 });
  });

  test('a folder with an earlier certificate is refused, although its other files are current', async () => {
    bring();
    expect(await host.try(INSTALL)).toEqual({ code: 1, screen: expect.stringContaining('--allow-older') });
    await host.type(`${INSTALL} --allow-older && cmp node-1/tls.pem /etc/holdfast/tls.pem`);
  });

  test('install.sh restarts exactly what the plan says', async () => {
    const withoutAcme = someEdits.filter((edits) => !JSON.stringify(edits).includes('acme'));
    const seen = new Set<string>();
    const single = [[{ node: { peerCalls: { connectionsMax: 8 } } }], [], []];
    const generated = await fc.sample(withoutAcme, { numRuns: runs(4, 60) });
    for (const edits of [...single, ...generated]) {
      const [core, server] = await starts();
      const plan = await change(...edits);
      const [planned = 'nothing'] = /(?<=node-1: restart its )\w+/.exec(plan) ?? [];
      const after = await starts();
      const restarted = after[0] === core ? (after[1] === server ? 'nothing' : 'server') : 'core';
      expect(restarted, plan).toBe(planned);
      seen.add(planned);
      await host.type(
        'for file in node-1/etc/*; do cmp $file /etc/holdfast/$(basename $file) || exit; done; cmp node-1/tls.pem /etc/holdfast/tls.pem',
      );
    }
    expect(seen.size).toBe(3);
  });

  test('each change of the certificate authority brings a certificate at once, and dropping ACME ends the renewal', async () => {
    await change();
    const before = await starts();
    const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout pebble.key';
    await host.type(
      `openssl req -x509 ${key} -subj /CN=Directory -addext subjectAltName=IP:127.0.0.1 -out pebble.pem`,
    );
    await host.type('echo 127.0.0.1 north.example >>/etc/hosts');
    cpSync(join(host.home, 'pebble.pem'), paper.at('pebble.pem'));
    const issuers = [issuer()];
    for (const port of [14_000, 14_001]) {
      const server = `https://127.0.0.1:${port}/dir`;
      const tls = { caFile: 'pebble.pem', caKeyFile: null, acme: { email: 'ops@example.org', server } };
      await expect(change({ tls })).rejects.toThrow('no certificate yet');
      expect(issuer()).toBe(issuers.at(-1));
      const pebble = {
        listenAddress: `127.0.0.1:${port}`,
        certificate: '/root/pebble.pem',
        privateKey: '/root/pebble.key',
        httpPort: 80,
      };
      writeFileSync(join(host.home, `${port}.json`), JSON.stringify({ pebble }));
      await host.type(
        `systemd-run --setenv=PEBBLE_VA_NOSLEEP=1 --setenv=PEBBLE_WFE_NONCEREJECT=0 pebble -config ~/${port}.json`,
      );
      await expect.poll(() => host.try(`curl --cacert pebble.pem ${server}`)).toMatchObject({ code: 0 });
      await host.type(`${INSTALL} && systemctl is-active ${TIMER}`);
      issuers.push(issuer());
      const check = `systemctl stop ${TIMER} && ${INSTALL} --check && systemctl start ${TIMER}`;
      expect(await host.type(check)).toBe(`${TIMER} is not running\n`);
    }
    expect(issuers).toEqual(['CN=ca', expect.stringContaining('Pebble'), expect.stringContaining('Pebble')]);
    expect(issuers[2]).not.toBe(issuers[1]);

    // scp leaves the certificate of an earlier folder, and a replaced token has none of its own yet.
    await host.type(`cp pebble.pem node-1/tls.pem && rm /etc/holdfast/tls.pem && ${INSTALL}`);
    expect(issuer()).toBe(issuers[2]);

    // Release 0.6 renewed each week, and had no service that checks.
    const units = join(host.root, 'etc/systemd/system');
    writeFileSync(join(units, TIMER), '[Timer]\nOnCalendar=weekly\nRandomizedDelaySec=1d\nPersistent=true\n');
    rmSync(join(units, 'holdfast-certificate-check.service'));
    await host.type(`systemctl daemon-reload && systemctl restart ${TIMER} && ${INSTALL} --discard-edits`);
    const [timer] = JSON.parse(await host.type(`systemctl list-timers --output=json ${TIMER} | cat`));
    expect(timer.activates).toBe('holdfast-certificate-check.service');
    expect(timer.next / 1000).toBeLessThanOrEqual(Date.now() + 2 * 3_600_000);

    paper.edit();
    await paper.generate();
    // As scp does, which leaves the files for ACME.
    cpSync(paper.at('hosts/node-1'), join(host.home, 'node-1'), { recursive: true });
    await host.type(INSTALL);
    expect(issuer()).toBe('CN=ca');
    expect(
      await host.type('systemctl list-timers --all; ls /etc/holdfast /etc/systemd/system/*'),
    ).not.toMatch(/acme|certificate/);
    expect(await starts()).toEqual(before);
  });

  test('a folder from before a change of custody is refused, unless a flag allows it', async () => {
    const older = join(paper.root, 'older');
    cpSync(paper.at('hosts/node-1'), older, { recursive: true });
    paper.edit({ sites: [{ custodians: ['Fay north', 'Gus north', 'Ida north'] }] });
    await paper.changeCustody();
    bring();
    await host.type(INSTALL);
    const before = await starts();
    bring(older);
    expect(await host.try(INSTALL)).toMatchObject({
      code: 1,
      screen: expect.stringContaining('--overwrite-shares'),
    });
    expect(installed('etc/holdfast/node-1.shares.json')).toContain('Ida north');
    expect(await starts()).toEqual(before);
    await host.type(`${INSTALL} --overwrite-shares`);
    expect(installed('etc/holdfast/node-1.shares.json')).not.toContain('Ida north');
  });
});
