/**
 * Mends the links of the API reference. TypeDoc numbers an anchor, as in `#vaultstatus-1`, also if the earlier
 * thing of that name has no heading. GitHub counts only headings, so such a link leads nowhere.
 */

const NUMBERED_LINK = /\]\(([\w.-]*)#(\w+)-\d+\)/g;

function countHeadings(markdown: string, anchor: string): number {
  const headings = [...markdown.matchAll(/^#+ (.*)$/gm)];
  return headings.filter(([, text = '']) => text.toLowerCase().replace(/\W/g, '') === anchor).length;
}

/** @param pages all pages of the reference, by their file names */
export function mendAnchors(markdown: string, pages: ReadonlyMap<string, string>): string {
  return markdown.replace(NUMBERED_LINK, (link, file: string, anchor: string) =>
    countHeadings(pages.get(file) ?? markdown, anchor) === 1 ? `](${file}#${anchor})` : link,
  );
}
