/** Helpers for calling tpm2-tools and reading its errors. */

/** Runs `tpm2` with these arguments in the TPM's folder, and returns its standard output. */
export type Tpm2 = (args: readonly string[], input?: Uint8Array) => Promise<Buffer>;

export const nvHandle = (index: number): string => `0x${index.toString(16)}`;

/** Lists the defined NV indices. Use it to tell whether one is absent, because a failed read may be only a time-out. */
export async function nvIndices(tpm2: Tpm2): Promise<number[]> {
  const listed = String(await tpm2(['getcap', 'handles-nv-index']));
  return (listed.match(/0x[\da-f]+/gi) ?? []).map(Number);
}

/** The last two codes include the bits that attribute the error to the first session and to the first parameter. */
const RESPONSE_CODES = { TPM_RC_POLICY: 0x126, TPM_RC_POLICY_FAIL: 0x99d, TPM_RC_INTEGRITY: 0x1df } as const;

/**
 * Tells whether an error has this TPM response code. The tools print it after the function: "Esys_Unseal(0x99D)".
 */
export function hasResponseCode(error: unknown, name: keyof typeof RESPONSE_CODES): boolean {
  return [...String(error).matchAll(/\((0x[\da-f]+)\)/gi)].some(
    ([, code]) => Number(code) === RESPONSE_CODES[name],
  );
}
