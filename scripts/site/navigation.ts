/** Makes the site's navigation from the manual's index, so that there is one list of pages. */
import { join } from 'node:path';
import { sitePathOf } from './pages.ts';

interface Item {
  readonly text: string;
  readonly link: string;
}

/** A group of VitePress's sidebar. */
export interface Group {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: readonly Item[];
}

/** A link to a section, or out of the manual, is only a remark of the index. */
const LINK_TO_PAGE = /\[([^\]]+)\]\((?!\.\.|[a-z]+:)([^)#]+)\)/g;

/** Each `##` heading is a group. Only those of the main path begin open. */
export function navigationOf(index: string): Group[] {
  const [, ...sections] = index.split(/^## /m);
  return sections.map((section) => {
    const [heading = ''] = section.split('\n');
    const items = [...section.matchAll(LINK_TO_PAGE)].map(([, text = '', target = '']) => ({
      text: text.replaceAll('`', ''),
      link: `/${sitePathOf(join('docs', target))}`,
    }));
    return { text: heading, collapsed: !heading.startsWith('Main path'), items };
  });
}
