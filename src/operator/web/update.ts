/**
 * Changes the page only where it differs from a new rendering. Replacing it would drop the focus, close what the
 * operator has opened, and unselect the command that they are copying.
 */

/** Nodes with the same key stand for the same thing. Without `data-key`, their order decides. */
const keyOf = (node: Node): string =>
  `${node.nodeName} ${node instanceof HTMLElement ? (node.dataset['key'] ?? '') : ''}`;

/** Makes the children of `parent` equal to `wanted`, and keeps those that are there already. */
export function update(parent: Node, wanted: readonly Node[]): void {
  const unused = [...parent.childNodes];
  const children = wanted.map((node) => {
    const at = unused.findIndex((old) => keyOf(old) === keyOf(node));
    const [old] = at < 0 ? [] : unused.splice(at, 1);
    if (old !== undefined) updateNode(old, node);
    return old ?? node;
  });
  for (const old of unused) old.remove();
  for (const [i, child] of children.entries())
    if (parent.childNodes[i] !== child) parent.insertBefore(child, parent.childNodes[i] ?? null);
}

function updateNode(old: Node, wanted: Node): void {
  if (!(old instanceof Element && wanted instanceof Element)) {
    if (old.nodeValue !== wanted.nodeValue) old.nodeValue = wanted.nodeValue;
    return;
  }
  // `open` is the operator's choice.
  const names = new Set([...old.getAttributeNames(), ...wanted.getAttributeNames()]);
  names.delete('open');
  for (const name of names) {
    const value = wanted.getAttribute(name);
    if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  update(old, [...wanted.childNodes]);
}

/** Sets a text in parts, so that a part that has not changed stays selected. */
export function updateText(parent: Node, ...parts: readonly string[]): void {
  update(
    parent,
    parts.map((part) => new Text(part)),
  );
}
