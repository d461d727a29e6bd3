/** VitePress's settings. ../build.ts copies this folder beside the pages, and adds sidebar.json. */
import { readFileSync } from 'node:fs';
import { githubAnchor, likeGitHub } from './markdown.mjs';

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
    config: likeGitHub,
  },
  themeConfig: {
    sidebar: JSON.parse(readFileSync('.vitepress/sidebar.json', 'utf8')),
    search: { provider: 'local', options: { detailedView: true } },
    outline: [2, 3],
  },
  // The index of the search is one large chunk, which loads only when somebody searches.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
};
