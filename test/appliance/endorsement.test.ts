/** Tests that only endorsement keys are accepted among the certificates that a TPM vendor's root issues. */
import 'reflect-metadata';
import * as x509 from '@peculiar/x509';
import { expect, test } from 'vitest';
import { isEndorsed } from '../../src/appliance/tpm/endorsement.ts';
import { FOR_ENDORSEMENT, vendor } from './model/vendor.ts';

const { keyAgreement, keyEncipherment, digitalSignature } = x509.KeyUsageFlags;
const usage = (flags: number) => new x509.KeyUsagesExtension(flags);
const purpose = (oid: string) => new x509.ExtendedKeyUsageExtension([oid]);
const TPM = new x509.SubjectAlternativeNameExtension([{ type: 'dn', value: '2.23.133.2.1=id:54455354' }]);
const GCE = new x509.Extension('1.3.6.1.4.1.11129.2.1.21', false, Uint8Array.of(0x30, 0));

test.for<[string, boolean, x509.Extension[]]>([
  ['the purpose of an endorsement key', true, FOR_ENDORSEMENT],
  ['a TPM whose key only decrypts', true, [TPM, usage(keyEncipherment)]],
  ["a machine in Google's cloud", true, [GCE, usage(keyAgreement)]],
  ['no extension', false, []],
  ['a key that decrypts, of no TPM', false, [usage(keyEncipherment)]],
  ['a signing key of a TPM', false, [TPM, usage(digitalSignature | keyEncipherment)]],
  ['a web server', false, [purpose('1.3.6.1.5.5.7.3.1'), usage(keyEncipherment)]],
  ['a platform', false, [purpose('2.23.133.8.2'), TPM, usage(keyEncipherment)]],
  [
    'an authority for endorsement keys',
    false,
    [...FOR_ENDORSEMENT, new x509.BasicConstraintsExtension(true)],
  ],
])(
  'whether a certificate with %s is accepted as a TPM endorsement certificate: %s',
  async ([, counts, extensions]) => {
    const { pem, issue } = await vendor('A vendor');
    expect(isEndorsed(await issue(extensions), pem)).toBe(counts);
  },
);
