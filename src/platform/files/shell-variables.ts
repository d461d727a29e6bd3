/** Writes settings for an installer, as a file that sh reads with `.`. Values stay text, whatever they contain. */
export const shellVariables = (variables: Readonly<Record<string, string | number>>): string =>
  Object.entries(variables)
    .map(([name, value]) => `${name}='${String(value).replaceAll("'", "'\\''")}'\n`)
    .join('');
