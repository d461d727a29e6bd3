/** Reads the certificates that a TPM's vendor has put into it, at the indices of the TCG's EK Credential Profile. */
import { toBase64url } from '#protocol/base';
import { nvHandle, nvIndices, type Tpm2 } from './tools.ts';

/**
 * The NV indices of the endorsement certificates for RSA 2048 and ECC NIST P-256. RSA comes first, because hosts of
 * release 0.4 were enrolled with it.
 */
const EK_CERTIFICATES = [0x01c00002, 0x01c0000a];
const EK_CHAIN = { first: 0x01c00100, last: 0x01c001ff };

/** The certificates in a TPM, as DER in base64url. */
export interface TpmCertificates {
  /** The endorsement certificate. Empty if the TPM has none. */
  readonly certificate: string;
  /** The intermediate CA certificates between it and the vendor's root, concatenated. */
  readonly intermediates?: string | undefined;
  /** The NV indices that could not be read. The deployment's files may supply those certificates instead. */
  readonly unreadable?: readonly string[];
}

export async function readEndorsement(tpm2: Tpm2): Promise<TpmCertificates> {
  const defined = await nvIndices(tpm2);
  const unreadable: string[] = [];
  const readAll = async (indices: readonly number[]): Promise<string> => {
    const parts: Buffer[] = [];
    for (const index of indices) {
      const read = async (): Promise<unknown> => parts.push(await tpm2(['nvread', nvHandle(index)]));
      await read()
        .catch(read)
        .catch(() => unreadable.push(nvHandle(index)));
    }
    return toBase64url(Buffer.concat(parts));
  };
  const certificate = await readAll(EK_CERTIFICATES.filter((index) => defined.includes(index)).slice(0, 1));
  // Concatenate the indices, because a certificate may continue in the next one.
  const intermediates = await readAll(
    defined.filter((index) => EK_CHAIN.first <= index && index <= EK_CHAIN.last),
  );
  return {
    certificate,
    ...(intermediates !== '' && { intermediates }),
    ...(unreadable.length > 0 && { unreadable }),
  };
}
