/** Provides `Problem`: a validation error in a deployment file, with the path of its key. */

export type Path = readonly unknown[];
export interface Problem {
  readonly path: Path;
  readonly message: string;
}

export const when = (isWrong: boolean, path: Path, message: string): Problem[] =>
  isWrong ? [{ path, message }] : [];
