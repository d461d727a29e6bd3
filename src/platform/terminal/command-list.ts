/** The format in which a package registers its commands with the `holdfast` CLI. */
import type { Command } from 'commander';

interface Listed {
  /** A one-line summary for the list of commands. The command's own help has the details. */
  readonly about: string;
  /** Each command loads only its own code, so help is quick and a node loads no client code. */
  readonly load: () => Promise<Command>;
}

export type Commands = Readonly<Record<string, Listed>>;
