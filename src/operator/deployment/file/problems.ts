/** What the rules of a deployment file report. */

export type Path = readonly unknown[];
export interface Problem {
  readonly path: Path;
  readonly message: string;
}

export const when = (isWrong: boolean, path: Path, message: string): Problem[] =>
  isWrong ? [{ path, message }] : [];
