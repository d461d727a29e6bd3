/** VitePress's settings. ../build.ts copies this folder beside the pages, and adds sidebar.json. */
import { readFileSync } from 'node:fs';
import { labelledCells } from './labelled-cells.mjs';
import { githubAnchor, likeGitHub } from './markdown.mjs';

/**
 * Ranks the guides above the reference, the API and the specification, and ordinary hosts above the other kinds. VitePress
 * copies this function's source into the page, so it can use nothing outside itself.
 * @param {string} url of a section
 */
const boostDocument = (url) => {
  if (/\/(api|api\/verify|spec)\/[^/]*$/.test(url)) return 0.1;
  if (/\/operate\/(appliance|tpm-custody|kubernetes)\./.test(url)) return 0.4;
  return /\/reference\/[^/]*$/.test(url) ? 0.5 : 1;
};

export default {
  title: 'Holdfast',
  description: 'The manual of Holdfast, a self-hosted key vault',
  lang: 'en-GB',
  // An empty icon, so that browsers ask for none.
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  // Otherwise each page would hold the whole navigation a second time.
  metaChunk: true,
  // Only the reader's own trial fleet answers there.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // Vue would take a placeholder in angle brackets for a component, and braces for attributes.
    html: false,
    attrs: { disable: true },
    anchor: { slugify: githubAnchor },
    config: (markdown) => void markdown.use(likeGitHub).use(labelledCells),
  },
  themeConfig: {
    sidebar: JSON.parse(readFileSync('.vitepress/sidebar.json', 'utf8')),
    search: {
      provider: 'local',
      options: { detailedView: true, miniSearch: { searchOptions: { combineWith: 'AND', boostDocument } } },
    },
    outline: [2, 3],
  },
  // The index of the search is one large chunk, which loads only when somebody searches.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
};
