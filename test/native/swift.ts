/**
 * The Swift package: its app for the scenario, its unit tests, its linter and the samples of its manual.
 *
 * @needs swift
 */
import { argon2Sync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { codeBlocks } from '../docs/pages.ts';
import type { Command } from './backend.ts';
import { buildOnce } from './build-once.ts';
import { BUILDS, buildProject, commandOf, newProject, withSwift } from './swift-build.ts';

/** Optimising the Swift would take longer than it saves, unlike the C of Argon2id. */
const QUICK = ['-Xcc', '-O2', '-debug-info-format', 'none'];
/** A release build compiles each module in one process, which loads Foundation only once. */
const APP_FLAGS = [...QUICK, '-Xswiftc', '-Onone', '--disable-index-store'];

/** It compiles the samples of the manual along with the app. */
export async function buildSwiftApp(): Promise<Command> {
  await buildOnce(BUILDS, () => {
    const project = newProject('app');
    const samples = ['ios', 'testing']
      .flatMap((page) => codeBlocks(`docs/integrate/${page}.md`, 'swift'))
      .filter((code) => !code.startsWith('// Not compiled'));
    expect(samples).not.toEqual([]);
    writeFileSync(
      join(project, 'Sources/Samples.swift'),
      ['import FoundationNetworking', ...samples].join('\n'),
    );
    return buildProject(project, APP_FLAGS);
  });
  return commandOf(join(BUILDS, 'app'));
}

function argon2idOf(json: string): Buffer {
  const { password, salt, memoryKiB: memory, passes, parallelism } = JSON.parse(json);
  const input = { message: Buffer.from(password, 'base64url'), nonce: Buffer.from(salt, 'base64url') };
  return argon2Sync('argon2id', { ...input, memory, passes, parallelism, tagLength: 32 });
}

/** For native/swift/Tests. */
function unitTestServer(): RequestListener {
  let drops = 0;
  return (request, response) => {
    const routes: Record<string, (body: string) => unknown> = {
      '/argon2id': (body) => response.end(argon2idOf(body)),
      '/echo': (body) => response.end(body),
      '/redirect': () => response.writeHead(307, { location: '/echo' }).end(),
      '/refuse': (scheme) =>
        response.writeHead(401, { 'www-authenticate': `${scheme} realm="test"` }).end('refused'),
      '/cookie': () => response.writeHead(200, { 'set-cookie': 'a=b' }).end(request.headers.cookie),
      '/endless': () => response.write(Buffer.alloc(100_000)),
      '/slow': async () => {
        for (let count = 0; count < 10; count += 1) response.write(await sleep(500, '.'));
        response.end();
      },
      '/drops': () => response.writeHead(200, { 'cache-control': 'max-age=600' }).end(String(drops)),
      '/drop?signature=secret': () => {
        drops += 1;
        request.socket.destroy();
      },
    };
    text(request).then(routes[request.url!], () => response.destroy());
  };
}

export function describeSwiftPackage(): void {
  describe('the swift package', { timeout: 900_000 }, () => {
    it('passes swift-format', async () => {
      const lint = [
        'swift-format',
        'lint',
        '--strict',
        '--recursive',
        '--configuration',
        'native/swift/.swift-format',
      ];
      await withSwift([
        ...lint,
        'Package.swift',
        'native/swift',
        'test/native/swift',
        'scripts/bench/native/swift',
      ]);
    });

    it('compiles without warnings, and passes its unit tests', async () => {
      await using server = createServer(unitTestServer());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const flags = ['--scratch-path', join(BUILDS, 'tests'), '-Xswiftc', '-warnings-as-errors', ...QUICK];
      const command = ['timeout', '600', 'swift', 'test', '--disable-swift-testing', ...flags];
      const output = await withSwift(command, {
        HOLDFAST_TEST_SERVER: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
        JSC_useJIT: 'false',
      });
      expect(output).toMatch(/Executed \d\d+ tests, with 0 failures/);
      expect(output).not.toContain('skipped');
    });
  });
}
