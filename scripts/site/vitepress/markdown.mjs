/** Makes VitePress read the pages as GitHub does. */

/** @param {string} heading */
export const githubAnchor = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\- _]/gu, '')
    .replaceAll(' ', '-');

/** A plugin of markdown-it. */
export function likeGitHub(markdown) {
  const { rules } = markdown.renderer;
  const { fence, link_open: openLink } = rules;

  rules.fence = (tokens, position, ...rest) => {
    const { info, content } = tokens[position];
    if (info !== 'mermaid') return fence(tokens, position, ...rest);
    return `<MermaidDiagram source="${encodeURIComponent(content)}" />`;
  };

  // VitePress rewrites the anchor of a link by its own rule, whatever rule the headings have.
  rules.link_open = (tokens, position, ...rest) => {
    const [, anchor] = tokens[position].attrGet('href').split('#');
    const html = openLink(tokens, position, ...rest);
    if (anchor === undefined) return html;
    return html.replace(/(?<=href="[^"#]*#)[^"]*/, () => markdown.utils.escapeHtml(anchor));
  };

  // Vue would evaluate what stands between double braces.
  for (const name of ['text', 'code_inline', 'code_block']) {
    const render = rules[name];
    rules[name] = (...given) => render(...given).replaceAll('{{', '&#123;&#123;');
  }
}
