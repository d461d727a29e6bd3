/** A value that a ceremony step read back, as it appears in the transcript. Never a PIN or another secret. */
export type Fact = string | number | boolean | readonly Fact[] | Facts;

export interface Facts {
  readonly [name: string]: Fact;
}
