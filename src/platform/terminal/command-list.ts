/** How a package offers its commands to the program `holdfast`. */
import type { Command } from 'commander';

interface Listed {
  /** What the command is for, in one line. Its own help says more. */
  readonly about: string;
  /** Each command loads only its own code, so help is quick and a node loads no client code. */
  readonly load: () => Promise<Command>;
}

export type Commands = Readonly<Record<string, Listed>>;
