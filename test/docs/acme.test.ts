/** holdfast-certificate.service gets and renews a certificate from Pebble, on a host with a network of its own. */
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Host } from './host.ts';
import { ROOT } from './pages.ts';
import { whyNoSandbox } from './sandbox.ts';

const NEW_KEY = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
const pebble = {
  listenAddress: '127.0.0.1:14000',
  certificate: '/etc/holdfast/pebble.pem',
  privateKey: '/root/pebble.key',
  httpPort: 80,
};

test('the service obtains a certificate at each start, and the timer starts it when renewal is due', async ({
  skip,
}) => {
  const obstacle = await whyNoSandbox();
  skip(obstacle !== undefined, obstacle);
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-acme-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const host = new Host(join(folder, 'acme'), ['--private-network']);
  onTestFinished(() => host.powerOff());
  cpSync(join(ROOT, 'deploy'), host.home, { recursive: true });
  writeFileSync(join(host.home, 'pebble.json'), JSON.stringify({ pebble }));
  writeFileSync(
    join(host.home, 'acme.env'),
    `ACME_EMAIL=ops@example.org\nACME_SERVER=https://127.0.0.1:14000/dir\nLEGO_CA_CERTIFICATES=${pebble.certificate}\n`,
  );
  await host.boot();
  for (const line of [
    'install -D -m 0644 -t /etc/holdfast acme.env certificate-is-due.sh && echo 127.0.0.1 node-1.example >>/etc/hosts',
    'cp holdfast-certificate* /etc/systemd/system && systemd-sysusers ~/holdfast.sysusers.conf',
    `openssl req -x509 ${NEW_KEY} -subj /CN=Pebble -addext subjectAltName=IP:127.0.0.1 -keyout pebble.key -out ${pebble.certificate}`,
    `openssl req ${NEW_KEY} -subj /CN=node-1.example -addext subjectAltName=DNS:node-1.example -keyout tls.key -out /etc/holdfast/tls.csr`,
    'systemd-run --setenv=PEBBLE_VA_NOSLEEP=1 --setenv=PEBBLE_WFE_NONCEREJECT=0 pebble -config ~/pebble.json',
  ])
    await host.type(line);
  await expect
    .poll(() => host.try(`curl --cacert ${pebble.certificate} https://127.0.0.1:14000/dir`))
    .toMatchObject({ code: 0 });
  const renewed = async () => {
    await host.start('holdfast-certificate');
    return new X509Certificate(readFileSync(join(host.root, 'etc/holdfast/tls.pem')));
  };
  const [first, second] = [await renewed(), await renewed()];
  expect(second.checkHost('node-1.example')).toBeDefined();
  expect(second.publicKey.equals(first.publicKey)).toBe(true);
  expect(second.serialNumber).not.toBe(first.serialNumber);

  const { Triggers: check = '' } = await host.show('holdfast-certificate.timer');
  const serialAfterCheck = async () => {
    await host.type(
      `systemctl start ${check} && while systemctl list-jobs | grep -q holdfast; do sleep 1; done`,
    );
    return new X509Certificate(readFileSync(join(host.root, 'etc/holdfast/tls.pem'))).serialNumber;
  };
  expect(await serialAfterCheck()).toBe(second.serialNumber);
  await host.type('touch -d "8 days ago" /etc/holdfast/tls.pem');
  expect(await serialAfterCheck()).not.toBe(second.serialNumber);
});

// Debian has no lego 5 to run.
test('lego 5 does not name the certificate that it replaces, which another account or authority would refuse', () => {
  const unit = readFileSync(join(ROOT, 'deploy/holdfast-certificate.service'), 'utf8');
  expect(unit).toMatch(/lego run .*--path v5 .*--ari-disable/);
});
