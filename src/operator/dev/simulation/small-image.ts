/** Images for simulated hosts, whose kernels can be measured, but not run. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { imagePcrsOf, measurementOf, platformOf } from '#appliance/image';
import { readJson } from '#platform/system';
import type { Id } from '#protocol/base';
import { propertiesOf } from '#protocol/base';
import { PROJECT } from '../../deployment/layout.ts';

export interface SmallImage {
  readonly version: string;
  readonly platform: string;
  readonly measurement: Id;
  readonly folder: string;
  readonly serial: number;
  readonly kernel: Buffer;
}

/** The smallest PE32+ file with these sections. */
function portableExecutable(sections: Readonly<Record<string, Buffer>>): Buffer {
  const head = Buffer.alloc(512);
  const entries = Object.entries(sections);
  head.writeUInt32LE(64, 0x3c);
  head.writeUInt16LE(entries.length, 70);
  head.writeUInt16LE(240, 84);
  head.writeUInt32LE(head.length, 88 + 60);
  let start = head.length;
  for (const [i, [name, { length }]] of entries.entries()) {
    const at = 88 + 240 + 40 * i;
    head.write(name, at);
    for (const [field, value] of [
      [8, length],
      [16, length],
      [20, start],
    ] as const)
      head.writeUInt32LE(value, at + field);
    start += length;
  }
  return Buffer.concat([head, ...Object.values(sections)]);
}

/** Writes an image's folder. @param variant changes its measurement */
export function smallImage(folder: string, serial: number, variant = ''): SmallImage {
  const text = Buffer.from(`${serial}${variant}`);
  const kernel = portableExecutable({
    '.osrel': text,
    '.cmdline': text,
    '.linux': portableExecutable({ '.text': text }),
    '.initrd': text,
  });
  const facts = {
    version: String(propertiesOf(readJson(join(PROJECT, 'package.json')))['version']),
    platform: platformOf(serial),
    measurement: measurementOf(imagePcrsOf(kernel)),
  };
  mkdirSync(folder, { recursive: true });
  for (const [name, content] of Object.entries({
    'kernel.efi': kernel,
    'root.img': text,
    'packages.lock': text,
    'release.tar': text,
    'image.json': JSON.stringify(facts),
  }))
    writeFileSync(join(folder, name), content);
  return { ...facts, folder, serial, kernel };
}
