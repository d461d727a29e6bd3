/** A statement about a publication, with a command that checks it and the output that proves it. */
export interface Claim {
  readonly what: string;
  readonly command: string;
  /** The lines that the command prints. */
  readonly expect: readonly string[];
  /** Additional information for the reader. */
  readonly note?: string;
  /** Set if the command takes minutes. `expect` then has only the last lines that it prints. */
  readonly slow?: true;
}

export interface Section {
  readonly title: string;
  readonly claims: readonly Claim[];
}
