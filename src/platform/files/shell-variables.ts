/**
 * Writes settings for an installer, as a file that sh can source. Values are quoted, so the shell never evaluates
 * them.
 */
export const shellVariables = (variables: Readonly<Record<string, string | number>>): string =>
  Object.entries(variables)
    .map(([name, value]) => `${name}='${String(value).replaceAll("'", "'\\''")}'\n`)
    .join('');
