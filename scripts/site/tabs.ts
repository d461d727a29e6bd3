/** Shows adjacent code blocks in different programming languages as tabs. GitHub shows them one below the other. */

/** Not shell, YAML or JSON: a file and the command that uses it are two steps, and no alternatives. */
const LABELS: Readonly<Record<string, string>> = {
  ts: 'TypeScript',
  js: 'JavaScript',
  python: 'Python',
  kotlin: 'Kotlin',
  swift: 'Swift',
};

const OPENING = `^\`\`\`(${Object.keys(LABELS).join('|')})$`;
const BLOCK = `${OPENING}\\n(?:(?!\`\`\`).*\\n)*\`\`\`$`;
const ADJACENT_BLOCKS = new RegExp(`${BLOCK}(?:\\n+${BLOCK})+`, 'gm');

export function withTabs(markdown: string): string {
  const opening = new RegExp(OPENING, 'gm');
  return markdown.replace(ADJACENT_BLOCKS, (blocks) => {
    const openings = blocks.match(opening) ?? [];
    if (new Set(openings).size < openings.length) return blocks;
    const labelled = blocks.replace(opening, (line, language: string) => `${line} [${LABELS[language]}]`);
    return `::: code-group\n\n${labelled}\n\n:::`;
  });
}
