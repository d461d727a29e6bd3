/**
 * Keeps the keyboard's focus in the page. A browser drops it when the focused control is disabled or removed, as
 * happens during every task.
 */

const isUsable = (element: Element): boolean =>
  element.isConnected && !element.matches(':disabled') && element.closest('[hidden]') === null;

const first = (selector: string): HTMLElement | undefined =>
  [...document.querySelectorAll<HTMLElement>(selector)].find(isUsable);

/** After a task, focuses the wrong field, or else what had the focus, the form's first field, or the title. */
export function keepFocus(root: HTMLElement): void {
  let focused: HTMLElement | undefined;
  let isLost = false;
  root.addEventListener('focusin', ({ target }) => {
    focused = target as HTMLElement;
    isLost = false;
  });
  new MutationObserver(() => {
    if (focused === undefined) return;
    isLost ||= !isUsable(focused);
    if (!isLost || first('.busy')) return;
    isLost = false;
    const previous = isUsable(focused) ? focused : undefined;
    (first('[aria-invalid]') ?? previous ?? first('.field > :is(input, textarea)') ?? first('h1'))?.focus();
  }).observe(root, { subtree: true, childList: true, attributeFilter: ['disabled', 'hidden'] });
}
